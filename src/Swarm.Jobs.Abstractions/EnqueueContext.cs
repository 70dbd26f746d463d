// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>A job on its way to its queue, as <see cref="JobMiddleware"/> sees it. Not thread-safe.</summary>
public sealed class EnqueueContext
{
    /// <summary>Creates a context, for example for a unit test.</summary>
    /// <param name="queue">The name of its queue.</param>
    /// <param name="options">The options of the caller.</param>
    public EnqueueContext(object job, string queue, EnqueueOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        Job = job;
        Queue = queue;
        Options = options with { Headers = null };
        Headers = options.Headers?.ToDictionary() ?? [];
    }

    /// <summary>Gets the job.</summary>
    public object Job { get; }

    /// <summary>Gets the name of its queue, in lower case.</summary>
    public string Queue { get; }

    /// <summary>Gets the headers. At first, they are those of the caller.</summary>
    public IDictionary<string, string> Headers { get; }

    /// <summary>Gets or sets the other options. A schedule uses only the partition and the priority.</summary>
    public EnqueueOptions Options { get; set; }
}
