package dev.holdfast.spring.internal.lifecycle;

import dev.holdfast.lock.LockClient;
import dev.holdfast.spring.internal.advice.LockInterceptor;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.springframework.beans.factory.BeanFactoryUtils;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.context.ApplicationListener;
import org.springframework.context.event.ContextClosedEvent;
import org.springframework.util.ClassUtils;

/**
 * Makes Spring close each {@link LockClient} after the beans that may run work under its locks.
 *
 * <p>An executor waits for its tasks while Spring destroys it. Spring destroys beans in the reverse order of their
 * creation, so it would close the client first, unless the executor counts as dependent on the client. The same holds
 * for a bean that calls annotated methods on threads of its own. The dependencies are added only at shutdown, because
 * they would otherwise change the order of creation too.
 */
public final class ShutdownOrder implements ApplicationListener<ContextClosedEvent> {
    private static final List<String> EXECUTOR_TYPES = List.of(
            "java.util.concurrent.Executor", "org.springframework.scheduling.TaskScheduler", "org.quartz.Scheduler");

    private final ConfigurableListableBeanFactory beans;

    public ShutdownOrder(ConfigurableListableBeanFactory beans) {
        this.beans = beans;
    }

    @Override
    public void onApplicationEvent(ContextClosedEvent event) {
        List<String> clients = List.of(beans.getBeanNamesForType(LockClient.class, false, false));
        Set<String> neededByClients = new HashSet<>();
        clients.forEach(client -> addDependencies(client, neededByClients));
        // Spring destroys dependents in this order, so the executors' tasks can still use the annotated beans.
        List<String> users = Stream.concat(executors(), annotatedBeans())
                .filter(user -> !neededByClients.contains(user))
                .toList();
        for (String client : clients) {
            // An executor's destruction can lead to a client through a configuration class. Spring skips a client
            // whose destruction has begun, so that of all clients must begin before that of any executor.
            Stream.concat(clients.stream(), users.stream())
                    .filter(dependent -> !dependent.equals(client))
                    .forEach(dependent -> beans.registerDependentBean(client, dependent));
        }
    }

    /** Keeps the order in which Spring would have destroyed the executors, one of which may submit tasks to another. */
    private Stream<String> executors() {
        ClassLoader loader = beans.getBeanClassLoader();
        List<String> executors = EXECUTOR_TYPES.stream()
                .filter(type -> ClassUtils.isPresent(type, loader))
                .flatMap(type ->
                        Stream.of(beans.getBeanNamesForType(ClassUtils.resolveClassName(type, loader), false, false)))
                .map(BeanFactoryUtils::transformedBeanName)
                .toList();
        return newestFirst().filter(executors::contains);
    }

    private Stream<String> annotatedBeans() {
        return newestFirst().filter(name -> LockInterceptor.proxyIn(beans.getSingleton(name)) != null);
    }

    private Stream<String> newestFirst() {
        String[] names = beans.getSingletonNames();
        return IntStream.range(0, names.length).mapToObj(i -> names[names.length - 1 - i]);
    }

    /** Omits the configuration class that declares a bean, because what the class injects may serve other beans. */
    private void addDependencies(String name, Set<String> found) {
        if (found.add(name)) {
            String declaring = beans.containsBeanDefinition(name)
                    ? beans.getBeanDefinition(name).getFactoryBeanName()
                    : null;
            Stream.of(beans.getDependenciesForBean(name))
                    .filter(dependency -> !dependency.equals(declaring))
                    .forEach(dependency -> addDependencies(dependency, found));
        }
    }

    @Override
    public boolean supportsAsyncExecution() {
        return false;
    }
}
