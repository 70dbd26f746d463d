// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Swarm.Api.Ext;
using Swarm.Core;

namespace Swarm.Jobs;

/// <summary>An application's registered job kinds and middleware. Thread-safe.</summary>
internal sealed class JobCatalog
{
    public const string NeedsReflection = "JSON serialization requires reflection. Use the overload that takes a JsonTypeInfo.";

    private readonly Dictionary<Type, JobWork> _byType;
    private readonly Dictionary<string, JobWork> _byId;
    private readonly string _idPrefix;
    private long _lastNumber;
    private ulong _lastCommandId;

    public JobCatalog(IServiceProvider root)
    {
        Root = root;
        _byId = ClaimRegistration.GetAllWork(root).OfType<JobWork>().ToDictionary(static queue => queue.Offer.Work);
        _byType = _byId
            .Values.Where(static queue => queue.Type is not null && queue.Offer.RenamedTo.Length == 0)
            .ToDictionary(static queue => queue.Type!);
        string id = root.GetRequiredService<IIdGenerator>().NewId();
        _idPrefix = id[..14];
        _lastCommandId = id.Aggregate(0UL, static (sum, letter) => unchecked((sum * 37) + letter));
        HasMiddleware = root.GetService<MiddlewareMarker>() is not null;
    }

    public IServiceProvider Root { get; }

    public bool HasMiddleware { get; }

    public TypedJobWork<TJob> GetKind<TJob>()
    {
        if (_byType.GetValueOrDefault(typeof(TJob)) is TypedJobWork<TJob> queue)
        {
            return queue;
        }

        string advice = typeof(TJob) switch
        {
            var type when type.IsAssignableTo(typeof(Delegate)) =>
                "A job is data, not a delegate: put its arguments in a record and add a handler",
            var type when type == typeof(object) => "The job kind is selected by the static type, so cast the job to its actual type",
            _ => "Call AddJob or AddJobSender with this type",
        };
        throw new InvalidOperationException($"No job kind is registered for {typeof(TJob).Name}. {advice}.");
    }

    public JobWork? FindKind(string name)
    {
        ArgumentNullException.ThrowIfNull(name);
        return _byId.GetValueOrDefault(ClaimIds.OfWork(WorkKind.Job, name));
    }

    /// <summary>Creates a job for a declared schedule, or returns null if no schedule has this id.</summary>
    public Claim? CreateScheduledJob(string id) =>
        _byId
            .SelectMany(kind => kind.Value.Offer.Schedules.Where(s => s.Id == id).Select(s => JobClaims.Create(kind.Key, "", s.Job)))
            .FirstOrDefault();

    // Sequential ids are adjacent in the store, so applying a log entry copies fewer tree nodes.
    public string CreateId() => $"{_idPrefix}{Interlocked.Increment(ref _lastNumber):x8}";

    public ulong CreateCommandId() => Interlocked.Increment(ref _lastCommandId);

    /// <summary>A marker service that is registered if the application has middleware.</summary>
    public sealed class MiddlewareMarker;
}
