package dev.holdfast.spring.internal.lifecycle;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockException;
import dev.holdfast.lock.LockGuarantees;
import dev.holdfast.lock.Require;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.springframework.beans.factory.ListableBeanFactory;

/**
 * The result of a health check, independent of the Spring Boot version.
 *
 * @param status UP if the servers respond and meet the requirements, otherwise DOWN
 */
public record LockHealth(String status, Map<String, Object> details) {
    /** Checks the single or primary client. Without one, checks every client and lists the details by bean name. */
    public static LockHealth check(ListableBeanFactory beans, List<Require> requirements) {
        LockClient main = beans.getBeanProvider(LockClient.class).getIfUnique();
        if (main != null) {
            return check(main, requirements);
        }
        Map<String, Object> details = new LinkedHashMap<>();
        String status = "UP";
        for (Map.Entry<String, LockClient> client :
                beans.getBeansOfType(LockClient.class).entrySet()) {
            LockHealth health = check(client.getValue(), requirements);
            details.put(client.getKey(), health.details());
            status = health.status().equals("UP") ? status : health.status();
        }
        return new LockHealth(status, details);
    }

    private static LockHealth check(LockClient client, List<Require> requirements) {
        LockGuarantees guarantees = client.guarantees();
        Map<String, Object> details = new LinkedHashMap<>();
        details.put("safety", guarantees.safety());
        details.put("fencing", guarantees.fencing());
        details.put("fairness", guarantees.fairness());
        details.put("sharedLocks", guarantees.sharedLocks());
        details.put("exclusionSurvives", guarantees.exclusion());
        details.put("observations", client.observations());
        List<String> problems = new ArrayList<>();
        requirements.forEach(requirement -> problems.addAll(requirement.unmetBy(guarantees)));
        try {
            client.inspect("holdfast-health");
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            problems.add("The health check was interrupted");
        } catch (LockException | IllegalStateException e) {
            problems.add(String.valueOf(e.getMessage()));
        }
        if (!problems.isEmpty()) {
            details.put("problems", problems);
        }
        return new LockHealth(problems.isEmpty() ? "UP" : "DOWN", details);
    }
}
