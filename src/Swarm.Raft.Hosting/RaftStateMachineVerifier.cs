// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Hosting;

/// <summary>Checks a state machine in a unit test, without a group, a disk or a particular test framework.</summary>
public static class RaftStateMachineVerifier
{
    /// <summary>
    /// Checks that the commands produce the same results and states on a second instance, and after restoring a snapshot taken at any
    /// point. The running time is quadratic in the number of commands.
    /// </summary>
    /// <remarks>
    /// All runs share one process and nearly the same instant, so this cannot detect a dependency on a coarse clock (such as today's date),
    /// the time zone, the culture, settings or string hash codes. It also misses any state that your description omits.
    /// </remarks>
    /// <typeparam name="TMachine">The state machine type.</typeparam>
    /// <param name="create">Creates a new, empty state machine.</param>
    /// <param name="describe">Renders the entire state for comparison. Sort unordered collections.</param>
    /// <param name="commands">One or more typed commands, or byte arrays for an untyped state machine.</param>
    /// <exception cref="InvalidOperationException">A check failed, the state machine threw, or the description never changed.</exception>
    /// <exception cref="ArgumentException">There are no commands, or one of them could not be proposed.</exception>
    public static void Verify<TMachine>(Func<TMachine> create, Func<TMachine, string> describe, params object[] commands)
        where TMachine : RaftStateMachine
    {
        ArgumentNullException.ThrowIfNull(create);
        ArgumentNullException.ThrowIfNull(describe);
        ArgumentNullException.ThrowIfNull(commands);
        ArgumentOutOfRangeException.ThrowIfZero(commands.Length, nameof(commands));

        TMachine original = create();
        byte[][] log = [.. commands.Select(command => Encode(original, command))];
        List<string> states = [Describe(original, 0)];
        List<byte[]> results = [];
        List<IRaftSnapshotSource> snapshots = [];
        Capture();
        for (int count = 1; count <= log.Length; count++)
        {
            results.Add(Apply(original, log, count));
            Run($"Reading the result of command {count}", () => (original as ITypedStateMachine)?.DecodeResult(results[^1]));
            states.Add(Describe(original, count));
            Capture();
        }

        if (states.TrueForAll(state => state == states[0]))
        {
            throw new InvalidOperationException(
                $"The description never changed from '{states[0]}'. Describe the contents of the state, and pass commands that change it."
            );
        }

        TMachine used = create();
        Replay(used, 0, "The state machine is not deterministic. Use only the command and the state");
        for (int position = 0; position < snapshots.Count; position++)
        {
            // Writing this late exposes a captured view that later commands have modified.
            using IRaftSnapshotSource source = snapshots[position];
            using var content = new MemoryStream();
            Run($"Writing a snapshot after {position} commands", () => source.WriteTo(content, CancellationToken.None));

            TMachine fresh = create();
            Restore(fresh, content, position);
            Replay(fresh, position, "A snapshot did not restore the state. Write every field, flush writers, and capture immutable data");
            Restore(used, content, position);
            Replay(used, position, "ReadSnapshot kept part of the previous state. Clear the state first");
        }

        void Capture() =>
            Run($"Taking a snapshot after {results.Count} commands", () => ((IRaftStateMachine)original).Snapshot(snapshots.Add));

        string Describe(TMachine machine, int count)
        {
            string description = "";
            Run($"Describing the state after {count} commands", () => description = describe(machine));
            return description;
        }

        void Replay(TMachine machine, int start, string problem)
        {
            for (int count = start; count <= log.Length; count++)
            {
                if (count > start && !Apply(machine, log, count).AsSpan().SequenceEqual(results[count - 1]))
                {
                    throw new InvalidOperationException($"{problem}. Command {count} returned a different result.");
                }

                string state = Describe(machine, count);
                if (state != states[count])
                {
                    throw new InvalidOperationException($"{problem}. After {count} commands, expected '{states[count]}', got '{state}'.");
                }
            }
        }
    }

    private static byte[] Encode(RaftStateMachine machine, object command)
    {
        ArgumentNullException.ThrowIfNull(command);
        if (machine is ITypedStateMachine typed)
        {
            return typed.EncodeCommand(command);
        }

        return command is byte[] { Length: > 0 } bytes
            ? bytes
            : throw new ArgumentException($"Commands for {machine.GetType()} must be non-empty byte arrays.", nameof(command));
    }

    private static byte[] Apply(IRaftStateMachine machine, byte[][] log, int number)
    {
        object? result = null;
        Run($"Command {number}", () => result = machine.Apply(new LogEntry(1, 1, log[number - 1])));
        return result is byte[] bytes ? [.. bytes] : [];
    }

    private static void Restore(IRaftStateMachine machine, MemoryStream content, int position)
    {
        content.Position = 0;
        Run($"Restoring the snapshot taken after {position} commands", () => machine.Restore(SnapshotMetadata.None, content));
    }

    private static void Run(string step, Action action)
    {
        try
        {
            action();
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            throw new InvalidOperationException($"{step} failed: {e.Message}", e);
        }
    }
}
