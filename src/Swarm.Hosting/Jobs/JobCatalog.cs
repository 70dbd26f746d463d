// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Microsoft.Extensions.DependencyInjection;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Hosting.Internal;

/// <summary>The queues and the middleware of an application. Only for other Swarm packages. Thread-safe.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class JobCatalog
{
    private readonly Dictionary<Type, QueueWork> _byType;
    private readonly Dictionary<string, QueueWork> _byId;
    private readonly string _idPrefix;
    private long _lastNumber;
    private ulong _lastCommandId;

    internal JobCatalog(IServiceProvider root)
    {
        Root = root;
        _byId = root.GetServices<ClaimWork>().OfType<QueueWork>().ToDictionary(static queue => queue.Offer.Work);
        _byType = _byId.Values.Where(static queue => queue.Type is not null).ToDictionary(static queue => queue.Type!);
        string id = root.GetRequiredService<IIdGenerator>().NewId();
        _idPrefix = id[..14];
        _lastCommandId = id.Aggregate(0UL, static (sum, letter) => unchecked((sum * 37) + letter));
        HasMiddleware = root.GetService<MiddlewareMarker>() is not null;
    }

    internal IServiceProvider Root { get; }

    internal bool HasMiddleware { get; }

    /// <summary>Creates a client whose jobs pass the middleware of a scope, and then go to a sink.</summary>
    public IJobClient CreateClient(IServiceProvider scope, JobSink sink) => new JobClient(this, scope, sink);

    /// <summary>Reads the arguments of a job, as its handler would get them.</summary>
    public object ReadArguments(Claim job) => _byId[job.Work].Read(job.Job);

    /// <summary>Runs a job in a new scope, with the middleware and the handler, but without a cluster.</summary>
    public async Task<JobAttempt> RunAsync(Claim job, CancellationToken cancellationToken)
    {
        JobAttempt attempt = JobAttempt.Of(job, holder: null);
        await _byId[job.Work].InvokeAsync(job, attempt, cancellationToken);
        return attempt;
    }

    /// <summary>Creates the job of a schedule of the code. Returns null if there is no such schedule.</summary>
    public Claim? CreateScheduledJob(string id) =>
        FindQueue(id) is { Offer.Schedule: not null } queue ? new Claim { Work = queue.Offer.Work, Job = new() } : null;

    internal TypedQueueWork<TJob> GetQueue<TJob>()
    {
        if (_byType.GetValueOrDefault(typeof(TJob)) is TypedQueueWork<TJob> queue)
        {
            return queue;
        }

        string advice = typeof(TJob) switch
        {
            var type when type.IsAssignableTo(typeof(Delegate)) =>
                "A job is data, and not code: put its arguments into a record, and add a handler",
            var type when type == typeof(object) => "The type of the variable selects the queue, so cast the job to its own type",
            var type when type == typeof(EmptyJob) => "To run a schedule now, call JobSchedules.TriggerAsync",
            _ => "Call AddJobQueue with this type",
        };
        throw new InvalidOperationException($"This host has no queue for {typeof(TJob).Name}. {advice}.");
    }

    internal QueueWork? FindQueue(string name)
    {
        ArgumentNullException.ThrowIfNull(name);
        return _byId.GetValueOrDefault(ClaimIds.OfWork(WorkKind.Queue, name));
    }

    // Ids with ascending ends are side by side in the store, so a log entry copies few nodes of its trees.
    internal string CreateId() => $"{_idPrefix}{Interlocked.Increment(ref _lastNumber):x8}";

    internal ulong CreateCommandId() => Interlocked.Increment(ref _lastCommandId);

    /// <summary>Is among the services if the application has middleware.</summary>
    internal sealed class MiddlewareMarker;
}
