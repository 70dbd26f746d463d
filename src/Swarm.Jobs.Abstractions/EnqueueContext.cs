// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>The context passed to <see cref="JobMiddleware"/> when a job is enqueued. This class is not thread-safe.</summary>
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

    /// <summary>Gets the job's headers, initialized from those supplied by the caller.</summary>
    public IDictionary<string, string> Headers { get; }

    /// <summary>Gets or sets the options other than headers. Schedules use only the partition and priority.</summary>
    public EnqueueOptions Options { get; set; }
}
