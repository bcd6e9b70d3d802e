package dev.holdfast.lock.etcd;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.etcd.Predecessors.Deletion;
import dev.holdfast.lock.etcd.Predecessors.State;
import io.etcd.jetcd.ByteSequence;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class PredecessorsTest {
    private static final long READ_REVISION = 60;

    private final Predecessors predecessors = new Predecessors(key("own"));

    private static ByteSequence key(String id) {
        return EtcdNames.utf8(id);
    }

    private static QueueView view(long revision, boolean complete, String... before) {
        return new QueueView(
                QueueView.Status.FOUND,
                50,
                Stream.of(before).map(PredecessorsTest::key).toList(),
                complete,
                revision,
                2);
    }

    private void reads(String... before) {
        predecessors.watchStarted(READ_REVISION);
        predecessors.update(view(READ_REVISION, true, before));
    }

    private void deleted(String id, long revision) {
        predecessors.deleted(List.of(new Deletion(key(id), revision)));
    }

    @Test
    void isFirstWhenAllPredecessorsAreDeleted() {
        reads("a", "b");
        deleted("b", 61);
        assertThat(predecessors.state()).isEqualTo(State.WAITING);
        assertThat(predecessors.wakeUp()).isNotDone();
        deleted("a", 62);
        assertThat(predecessors.state()).isEqualTo(State.FIRST);
        assertThat(predecessors.wakeUp()).isDone();
    }

    @Test
    void ignoresSuccessorsAndDeletionsBeforeTheRead() {
        reads("a");
        deleted("c", 61);
        deleted("a", 60);
        assertThat(predecessors.state()).isEqualTo(State.WAITING);
    }

    @Test
    void keyDeletedTwiceCountsOnce() {
        reads("a", "b");
        deleted("a", 61);
        deleted("a", 63);
        assertThat(predecessors.state()).isEqualTo(State.WAITING);
    }

    @Test
    void appliesEventsThatArrivedBeforeTheReadResponse() {
        predecessors.watchStarted(55);
        deleted("a", 59);
        deleted("b", 61);
        predecessors.update(view(READ_REVISION, true, "b", "c"));
        assertThat(predecessors.state()).isEqualTo(State.WAITING);
        deleted("c", 63);
        assertThat(predecessors.state()).isEqualTo(State.FIRST);
    }

    @Test
    void keepsEventsForKeysThatAnIncompleteReadOmitted() {
        predecessors.watchStarted(READ_REVISION);
        predecessors.update(view(READ_REVISION, false, "a"));
        deleted("b", 62);
        deleted("a", 63);
        assertThat(predecessors.state()).as("the read was incomplete").isEqualTo(State.UNKNOWN);
        predecessors.update(view(61, true, "a", "b"));
        assertThat(predecessors.state()).isEqualTo(State.FIRST);
    }

    @Test
    void isNotFirstAfterItsOwnKeyIsDeleted() {
        reads("a");
        deleted("own", 61);
        assertThat(predecessors.state()).isEqualTo(State.UNKNOWN);
        deleted("a", 62);
        assertThat(predecessors.state()).isEqualTo(State.UNKNOWN);
    }

    @Test
    void isNotFirstWhenDeletedTogetherWithItsPredecessor() {
        reads("a");
        predecessors.deleted(List.of(new Deletion(key("a"), 61), new Deletion(key("own"), 61)));
        assertThat(predecessors.state()).isEqualTo(State.UNKNOWN);
    }

    @Test
    void gapBeforeTheWatchRequiresAnotherRead() {
        reads("a");
        predecessors.watchStarted(70);
        assertThat(predecessors.state()).isEqualTo(State.UNKNOWN);
        predecessors.update(view(70, true, "a"));
        assertThat(predecessors.state()).isEqualTo(State.WAITING);
        assertThat(predecessors.wakeUp()).isNotDone();
    }

    @Test
    void readWithoutPredecessorsNeedsNoWatch() {
        predecessors.update(view(READ_REVISION, true));
        assertThat(predecessors.state()).isEqualTo(State.FIRST);
    }

    @Test
    void reportsAnEndedWatch() {
        reads("a");
        predecessors.watchEnded();
        assertThat(predecessors.state()).isEqualTo(State.WATCH_ENDED);
        predecessors.watchStarted(Predecessors.NOT_WATCHING);
        assertThat(predecessors.state()).as("the new watch has not started yet").isEqualTo(State.WAITING);
        predecessors.watchStarted(READ_REVISION);
        deleted("a", 61);
        assertThat(predecessors.state()).isEqualTo(State.FIRST);
    }

    @Test
    void isNotFirstAfterAnErrorWithinOneRevision() {
        reads("a");
        // The missing element stands for an error before the deletion of the contender's own key is recorded.
        List<Deletion> halfReadable = Arrays.asList(new Deletion(key("a"), 61), null);

        assertThatThrownBy(() -> predecessors.deleted(halfReadable)).isInstanceOf(NullPointerException.class);

        assertThat(predecessors.state()).isNotEqualTo(State.FIRST);
    }

    @Test
    void reportsThatAllPredecessorsAreGoneEvenWithoutItsOwnKey() {
        reads("a");
        predecessors.deleted(List.of(new Deletion(key("own"), 61)));
        assertThat(predecessors.allGone()).isNotDone();

        deleted("a", 62);
        assertThat(predecessors.allGone()).isDone();

        predecessors.update(view(63, true, "b"));
        assertThat(predecessors.allGone()).isNotDone();
    }
}
