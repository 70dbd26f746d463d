// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Manager;

/// <summary>Limits for watches.</summary>
internal sealed class WatchOptions
{
    /// <summary>The maximum number of concurrent watches. Additional watches are rejected.</summary>
    /// <value>From 1 to 100,000. The default is 1,000.</value>
    public int MaxWatches { get; set; } = 1_000;

    /// <summary>The maximum number of changes retained for resuming watches.</summary>
    /// <value>From 0 to 10,000,000. The default is 10,000.</value>
    public int MaxHistory { get; set; } = 10_000;

    /// <summary>The approximate memory limit for retained changes, in bytes.</summary>
    /// <value>The default is 64 MiB.</value>
    public long MaxHistoryBytes { get; set; } = 64 * 1024 * 1024;

    /// <summary>The maximum number of changes buffered for a slow watcher before its watch is aborted.</summary>
    /// <value>From 1 to 10,000,000. The default is 10,000.</value>
    public int MaxWaiting { get; set; } = 10_000;

    /// <summary>The approximate maximum size of one message in bytes. A larger event gets its own message.</summary>
    /// <value>From 1 KiB to 2 MiB. The default is 1 MiB.</value>
    public int MaxMessageBytes { get; set; } = 1024 * 1024;

    /// <summary>Validates the options.</summary>
    /// <exception cref="ArgumentException">A value is out of range.</exception>
    public void Validate()
    {
        OptionCheck.Range(MaxWatches, 1, 100_000, nameof(MaxWatches));
        OptionCheck.Range(MaxHistory, 0, 10_000_000, nameof(MaxHistory));
        OptionCheck.Range(MaxWaiting, 1, 10_000_000, nameof(MaxWaiting));
        OptionCheck.Range(MaxMessageBytes, 1024, 2 * 1024 * 1024, nameof(MaxMessageBytes));
    }
}
