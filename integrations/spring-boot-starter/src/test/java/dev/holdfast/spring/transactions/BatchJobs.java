package dev.holdfast.spring.transactions;

import java.lang.reflect.Proxy;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;
import org.springframework.core.io.ClassPathResource;
import org.springframework.expression.spel.standard.SpelExpressionParser;
import org.springframework.expression.spel.support.StandardEvaluationContext;
import org.springframework.expression.spel.support.StandardTypeLocator;
import org.springframework.jdbc.datasource.init.ResourceDatabasePopulator;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.util.ClassUtils;

/** Launches a Spring Batch job with one step. It uses SpEL, because Batch 5 and 6 have their types in different packages. */
final class BatchJobs {
    private static final String BATCH = "org.springframework.batch.";
    private static final boolean BATCH_6 = ClassUtils.isPresent(BATCH + "core.job.Job", null);

    private final StandardEvaluationContext variables = new StandardEvaluationContext();
    private final StandardTypeLocator types = new StandardTypeLocator();
    private final Instance app;

    /** Gives the step either Batch's default manager, which has no resource, or that of the database. */
    BatchJobs(Instance app, boolean resourceless) {
        this.app = app;
        List.of("core", "core.job.builder", "core.job.parameters", "core.launch.support", "core.repository.support")
                .forEach(name -> types.registerImport(BATCH + name));
        List.of(
                        "core.step.builder",
                        "core.step.tasklet",
                        "item",
                        "infrastructure.item",
                        "support.transaction",
                        "infrastructure.support.transaction")
                .forEach(name -> types.registerImport(BATCH + name));
        variables.setTypeLocator(types);
        variables.setVariable("source", app.source);
        variables.setVariable("manager", app.context.getBean(PlatformTransactionManager.class));
        new ResourceDatabasePopulator(new ClassPathResource("org/springframework/batch/core/schema-postgresql.sql"))
                .execute(app.source);
        run(
                "#factory = new JobRepositoryFactoryBean()",
                "#factory.setDataSource(#source)",
                "#factory.setTransactionManager(#manager)",
                "#factory.afterPropertiesSet()",
                "#jobs = #factory.getObject()",
                "#stepManager = " + (resourceless ? "new ResourcelessTransactionManager()" : "#manager"),
                "#launcher = new TaskExecutorJobLauncher()",
                "#launcher.setJobRepository(#jobs)",
                "#launcher.setTaskExecutor(new org.springframework.core.task.SyncTaskExecutor())");
    }

    /** Starts or restarts the job. Its step does the work once as a tasklet, or for each of two chunks. */
    void launch(boolean chunk, Work work) {
        AtomicInteger reads = new AtomicInteger();
        implement("ItemReader", () -> reads.getAndIncrement() < 2 ? "item" : null);
        for (String type : List.of("ItemWriter", "Tasklet")) {
            implement(type, () -> {
                work.run();
                return null;
            });
        }
        String chunks = BATCH_6 ? "chunk(1).transactionManager(#stepManager)" : "chunk(1, #stepManager)";
        String step = chunk ? chunks + ".reader(#ItemReader).writer(#ItemWriter)" : "tasklet(#Tasklet, #stepManager)";
        run(
                "#step = new StepBuilder('step', #jobs)." + step + ".build()",
                "#launcher.run(new JobBuilder('job', #jobs).start(#step).build(),"
                        + " new JobParametersBuilder().addString('day', '1').toJobParameters())");
    }

    /** Returns the statuses of the job's executions, oldest first. */
    List<@Nullable String> statuses() {
        return app.jdbc.queryForList("SELECT status FROM batch_job_execution ORDER BY job_execution_id", String.class);
    }

    private interface Result {
        @Nullable
        Object get() throws Exception;
    }

    private void implement(String name, Result result) {
        Class<?> type = types.findType(name);
        variables.setVariable(
                name,
                Proxy.newProxyInstance(
                        type.getClassLoader(),
                        new Class<?>[] {type},
                        (proxy, method, arguments) -> method.getDeclaringClass() == Object.class
                                ? method.invoke(result, arguments)
                                : result.get()));
    }

    private void run(String... statements) {
        for (String statement : statements) {
            new SpelExpressionParser().parseExpression(statement).getValue(variables);
        }
    }
}
