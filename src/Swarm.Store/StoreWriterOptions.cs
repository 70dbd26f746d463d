// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Store;

/// <summary>Options for <c>StoreWriter</c>.</summary>
public sealed class StoreWriterOptions
{
    /// <summary>Gets or sets the maximum number of commands per turn (one pass of the writer loop).</summary>
    /// <value>From 1 to 1,000,000. The default is 256.</value>
    internal int MaxCommandsPerTurn { get; set; } = 256;

    /// <summary>
    /// Gets or sets the number of writes a controller can make per turn. Its last transaction may exceed the limit. A controller also
    /// yields once it has added 512 KiB to the log.
    /// </summary>
    /// <value>From 1 to 1,000,000. The default is 1,000.</value>
    internal int MaxWritesPerController { get; set; } = 1_000;

    /// <summary>Gets or sets the maximum size of a serialized log entry, in bytes.</summary>
    /// <value>From 1 KiB to 1.5 MiB (SwarmKit's limit). The default is 1 MiB.</value>
    public int MaxEntryBytes { get; set; } = 1024 * 1024;

    /// <summary>
    /// Gets or sets the maximum number of proposed but uncommitted entries. When the limit is reached, new commands stay queued.
    /// </summary>
    /// <value>From 1 to 10,000. The default is 64.</value>
    internal int MaxEntriesInFlight { get; set; } = 64;

    /// <summary>Gets or sets the maximum number of queued commands. New commands are rejected while the queue is full.</summary>
    /// <value>From 1 to 10,000,000. The default is 10,000.</value>
    internal int MaxQueuedCommands { get; set; } = 10_000;

    /// <summary>
    /// Gets or sets whether the writer terminates the process when it detects that a stored object was mutated. This is slow and intended
    /// for tests: it serializes each object on write, and all objects every 64 entries.
    /// </summary>
    /// <value>The default is false.</value>
    public bool DetectMutation { get; set; }

    /// <summary>
    /// Gets or sets whether the writer verifies each entry before proposing it, by applying the serialized entry to the previous state and
    /// comparing the result with the leader's state. Intended for tests.
    /// </summary>
    /// <value>The default is false.</value>
    public bool VerifyEntries { get; set; }

    /// <summary>Validates the options.</summary>
    /// <exception cref="ArgumentException">A value is out of range.</exception>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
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
