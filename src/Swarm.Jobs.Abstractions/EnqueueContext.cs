// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>A job on its way to its queue, as <see cref="JobMiddleware"/> sees it. Not thread-safe.</summary>
public sealed class EnqueueContext
{
    /// <summary>Creates a context for a unit test, or to store different arguments of the same type.</summary>
    public EnqueueContext(object job, string kind, EnqueueOptions options)
    {
        ArgumentNullException.ThrowIfNull(job);
        ArgumentNullException.ThrowIfNull(kind);
        ArgumentNullException.ThrowIfNull(options);
        Job = job;
        Kind = kind;
        Options = options with { Headers = null };
        Headers = options.Headers?.ToDictionary() ?? [];
    }

    /// <summary>Gets the job.</summary>
    public object Job { get; }

    /// <summary>Gets the job kind, in lowercase.</summary>
    public string Kind { get; }

    /// <summary>Gets the headers. At first, they are those of the caller.</summary>
    public IDictionary<string, string> Headers { get; }

    /// <summary>Gets or sets the other options. A schedule uses only the partition and the priority.</summary>
    public EnqueueOptions Options { get; set; }
}
