// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Starts a regular service update when a secret or config that the service follows gets a new version. Not thread-safe.</summary>
/// <remarks>
/// Each version is tried only once per service (see <see cref="DataVersions.GetSelected"/>), so after a rollback the service stays on the
/// old version until a newer one appears. This controller must run before the orchestrators so that a new service's first task gets the
/// latest version.
/// </remarks>
internal sealed class SecretAndConfigUpdates(ServiceAdmission admission) : IController
{
    private readonly WorkQueue<string> _services = new();

    // The services that follow each secret or config.
    private readonly Dictionary<string, SortedSet<string>> _followers = new(StringComparer.OrdinalIgnoreCase);

    public string Name => "versions";

    public void Initialize(IControllerInitContext context) => context.ForEach<Service>(service => ServiceChanged(null, service));

    public void OnChanged(in StoreChange change, IStoreReader head)
    {
        if (change.Subject is Service)
        {
            ServiceChanged(change.Old as Service, change.New as Service);
        }
        else if (
            change.Action == ChangeAction.Create
            && change.New is Secret or Config
            && _followers.TryGetValue(DataVersions.GetKey(change.New), out SortedSet<string>? followers)
        )
        {
            foreach (string id in followers)
            {
                _services.Add(id);
            }
        }
    }

    public bool Reconcile(IControllerContext context)
    {
        foreach (string id in context.DueTimers)
        {
            _services.Add(id);
        }

        return !_services.TryProcessAll(context, Update);
    }

    // Returns false if the current turn has no room for more writes.
    private bool Update(IControllerContext context, string id)
    {
        if (context.Head.Get<Service>(id) is not { } service || VersionSelection.SelectLatest(context.Head, service) is null)
        {
            return true;
        }

        bool isEarly = false;
        if (!context.TryUpdateOrSkip(service, tx => isEarly = !TryUpdate(tx, service.Id)))
        {
            return false;
        }

        if (isEarly)
        {
            context.SetTimer(service.Id, context.Now);
        }

        return true;
    }

    // Returns false if the update must be deferred to the next log entry.
    private bool TryUpdate(IStoreTransaction tx, string id)
    {
        if (tx.Get<Service>(id) is not { } service || VersionSelection.SelectLatest(tx, service) is not { } spec)
        {
            return true;
        }

        // A spec's version is its log entry index, and must be unique within the service.
        if (service.SpecVersion?.Index == tx.EntryIndex && !SpecVersions.IsNew(tx, service))
        {
            return false;
        }

        if (!admission.TryWrite(tx, new SpecRequest(SpecCause.NewVersion, service, spec), out string? reason))
        {
            Pause(tx, service, reason);
        }

        return true;
    }

    // Leave an in-progress update alone, since its completion triggers another attempt. Also keep the status of a failed update or
    // rollback, which is the more urgent problem.
    private static void Pause(IStoreTransaction tx, Service service, string reason)
    {
        string message = $"update paused because the service cannot use a new version: {reason}";
        bool isPaused =
            service.UpdateStatus?.State is UpdateStatus.Types.UpdateState.Paused or UpdateStatus.Types.UpdateState.RollbackPaused;
        if (isPaused || UpdateRules.IsActive(service))
        {
            return;
        }

        var status = new UpdateStatus
        {
            State = UpdateStatus.Types.UpdateState.Paused,
            StartedAt = tx.Now,
            Message = message,
        };
        tx.Update(service.WithUpdateStatus(status));
    }

    private void ServiceChanged(Service? before, Service? after)
    {
        foreach (string key in DataVersions.GetFollowed(before))
        {
            if (_followers.TryGetValue(key, out SortedSet<string>? followers) && followers.Remove(before!.Id) && followers.Count == 0)
            {
                _followers.Remove(key);
            }
        }

        foreach (string key in DataVersions.GetFollowed(after))
        {
            if (!_followers.TryGetValue(key, out SortedSet<string>? followers))
            {
                followers = new SortedSet<string>(StringComparer.Ordinal);
                _followers.Add(key, followers);
            }

            followers.Add(after!.Id);
            _services.Add(after.Id);
        }
    }
}
