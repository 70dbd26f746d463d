// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Store;

/// <summary>The limits of a writer.</summary>
public sealed class StoreWriterOptions
{
    /// <summary>Gets or sets the maximum number of commands in one turn.</summary>
    /// <value>1 … 1,000,000; default 256.</value>
    public int MaxCommandsPerTurn { get; set; } = 256;

    /// <summary>
    /// Gets or sets the number of writes after which a controller must wait for the next turn. The last transaction can exceed this limit.
    /// A controller also waits after it has added 512 KiB to the log.
    /// </summary>
    /// <value>1 … 1,000,000; default 1,000.</value>
    public int MaxWritesPerController { get; set; } = 1_000;

    /// <summary>Gets or sets the maximum size of a serialised log entry, in bytes.</summary>
    /// <value>1 KiB … 1.5 MiB (the limit of SwarmKit); default 1 MiB.</value>
    public int MaxEntryBytes { get; set; } = 1024 * 1024;

    /// <summary>
    /// Gets or sets the maximum number of entries in flight: proposed but not committed. At this limit, new commands wait in the queue.
    /// </summary>
    /// <value>1 … 10,000; default 64.</value>
    public int MaxEntriesInFlight { get; set; } = 64;

    /// <summary>Gets or sets the maximum number of commands in the queue. At this limit, the writer rejects new commands.</summary>
    /// <value>1 … 10,000,000; default 10,000.</value>
    public int MaxQueuedCommands { get; set; } = 10_000;

    /// <summary>
    /// For tests: gets or sets whether the writer detects modified objects. If someone modified a stored object, the program ends with an
    /// error. This option is slow: it serialises each written object, and all objects after every 64 entries.
    /// </summary>
    /// <value>Default false.</value>
    public bool DetectMutation { get; set; }

    /// <summary>
    /// For tests: gets or sets whether the writer verifies each entry before it proposes the entry. It applies the serialised entry to the
    /// previous state and compares the result with the leader's state.
    /// </summary>
    /// <value>Default false.</value>
    public bool VerifyEntries { get; set; }

    /// <summary>Checks the values of all options.</summary>
    /// <exception cref="ArgumentException">A value is out of its range.</exception>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public void Validate()
    {
        Check(MaxCommandsPerTurn, 1, 1_000_000, nameof(MaxCommandsPerTurn));
        Check(MaxWritesPerController, 1, 1_000_000, nameof(MaxWritesPerController));
        Check(MaxEntryBytes, 1024, 3 * 512 * 1024, nameof(MaxEntryBytes));
        Check(MaxEntriesInFlight, 1, 10_000, nameof(MaxEntriesInFlight));
        Check(MaxQueuedCommands, 1, 10_000_000, nameof(MaxQueuedCommands));
    }

    internal StoreWriterOptions Copy() => (StoreWriterOptions)MemberwiseClone();

    private static void Check(int value, int min, int max, string name)
    {
        if (value < min || value > max)
        {
            throw new ArgumentException($"StoreWriterOptions.{name} is {value}; set a value from {min} to {max}.");
        }
    }
}
