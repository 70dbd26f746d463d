// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Swarm.Core;

namespace Swarm.Jobs;

/// <summary>The queues and the middleware of an application. Thread-safe.</summary>
internal sealed class JobCatalog
{
    public const string NeedsReflection = "JSON needs reflection here. Use the overload with a JsonTypeInfo.";

    private readonly Dictionary<Type, QueueWork> _byType;
    private readonly Dictionary<string, QueueWork> _byId;
    private readonly string _idPrefix;
    private long _lastNumber;
    private ulong _lastCommandId;

    public JobCatalog(IServiceProvider root)
    {
        Root = root;
        _byId = root.GetServices<ClaimWork>().OfType<QueueWork>().ToDictionary(static queue => queue.Offer.Work);
        _byType = _byId.Values.Where(static queue => queue.Type is not null).ToDictionary(static queue => queue.Type!);
        string id = root.GetRequiredService<IIdGenerator>().NewId();
        _idPrefix = id[..14];
        _lastCommandId = id.Aggregate(0UL, static (sum, letter) => unchecked((sum * 37) + letter));
        HasMiddleware = root.GetService<MiddlewareMarker>() is not null;
    }

    public IServiceProvider Root { get; }

    public bool HasMiddleware { get; }

    public TypedQueueWork<TJob> GetQueue<TJob>()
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

    public QueueWork? FindQueue(string name)
    {
        ArgumentNullException.ThrowIfNull(name);
        return _byId.GetValueOrDefault(ClaimIds.OfWork(WorkKind.Job, name));
    }

    // Ids with ascending ends are side by side in the store, so a log entry copies few nodes of its trees.
    public string CreateId() => $"{_idPrefix}{Interlocked.Increment(ref _lastNumber):x8}";

    public ulong CreateCommandId() => Interlocked.Increment(ref _lastCommandId);

    /// <summary>Is among the services if the application has middleware.</summary>
    public sealed class MiddlewareMarker;
}
