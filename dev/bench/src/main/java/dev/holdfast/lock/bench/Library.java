package dev.holdfast.lock.bench;

import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A published lock library on one backend.
 *
 * @param artifact the Maven artifact whose jar gives the version
 * @param holdfast the configuration of Holdfast that the chart compares with it
 */
record Library(String backend, String name, String artifact, Peer peer, Peer holdfast) {
    /** Returns false where the workload would measure only the benchmark's own loop, because ShedLock cannot wait. */
    boolean supports(Workload workload) {
        return workload != Workload.BUSY || !name.equals("ShedLock");
    }

    /** Returns the name with the version on the class path. */
    String title() {
        Matcher jar = Pattern.compile(Pattern.quote(artifact) + "-(\\d[\\w.-]*)\\.jar")
                .matcher(System.getProperty("java.class.path"));
        return name + " " + (jar.find() ? jar.group(1) : "(unknown version)");
    }
}
