package dev.holdfast.compatibility;

import dev.holdfast.lock.testing.arch.ApiListing;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Finds incompatible changes between two listings in the format of {@link ApiListing}. */
final class ApiComparison {
    private static final Pattern TYPE =
            Pattern.compile("(?<kind>.*?(?:class|interface|enum|record)) (?<name>[\\w.$]+)(?<parameters><.*?>)?"
                    + "(?: (?:extends|implements) (?<supertypes>.*))?");

    private ApiComparison() {}

    private record Type(String kind, String parameters, Set<String> supertypes, List<String> members) {
        boolean is(String modifier) {
            return List.of(kind.split(" ", -1)).contains(modifier);
        }
    }

    /** Returns one sentence for each change that can break a program written against the released listing. */
    static List<String> incompatibilities(String releasedListing, String currentListing) {
        Map<String, Type> released = parse(releasedListing);
        Map<String, Type> current = parse(currentListing);
        List<String> problems = new ArrayList<>();
        released.forEach((name, before) -> {
            Type after = current.get(name);
            if (after == null) {
                problems.add(name + " was removed");
            } else {
                compare(before, after).forEach(problem -> problems.add(name + ": " + problem));
            }
        });
        current.forEach((name, type) -> {
            for (String supertype : type.supertypes) {
                Type parent = released.get(supertype);
                if (parent != null && parent.is("sealed") && !released.containsKey(name)) {
                    problems.add(name + " extends the sealed type " + supertype);
                }
            }
        });
        return problems;
    }

    private static List<String> compare(Type before, Type after) {
        List<String> problems = new ArrayList<>();
        if (!before.kind.equals(after.kind) || !before.parameters.equals(after.parameters)) {
            problems.add("declaration changed to " + after.kind + after.parameters);
        }
        if (!after.supertypes.containsAll(before.supertypes)) {
            problems.add("supertypes changed from " + before.supertypes + " to " + after.supertypes);
        }
        for (String member : before.members) {
            if (!after.members.contains(member) && !after.members.contains(member.replace(" abstract ", " default "))) {
                problems.add("removed or changed: " + member);
            }
        }
        for (String member : after.members) {
            if (before.members.contains(member)) {
                continue;
            }
            // A listing does not show whether a new element of an annotation has a default.
            if (member.contains(" abstract ") && !after.is("sealed") && !after.is("@interface")) {
                problems.add("new abstract method: " + member);
            } else if (after.is("enum") && !member.contains("(")) {
                problems.add("new enum constant: " + member);
            }
        }
        return problems;
    }

    private static Map<String, Type> parse(String listing) {
        Map<String, Type> types = new LinkedHashMap<>();
        List<String> members = new ArrayList<>();
        for (String line : listing.lines().toList()) {
            if (line.startsWith(" ")) {
                // Neither modifier is part of a member's contract.
                members.add(line.strip().replace(" synchronized ", " ").replace(" native ", " "));
                continue;
            }
            Matcher type = TYPE.matcher(line);
            if (!type.matches()) {
                throw new IllegalArgumentException("Not a type declaration: " + line);
            }
            String supertypes = type.group("supertypes");
            members = new ArrayList<>();
            types.put(
                    type.group("name"),
                    new Type(
                            type.group("kind"),
                            Objects.toString(type.group("parameters"), ""),
                            supertypes == null
                                    ? Set.of()
                                    : Set.copyOf(List.of(supertypes.split(", | implements ", -1))),
                            members));
        }
        return types;
    }
}
