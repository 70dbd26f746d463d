// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// Updates services that follow the latest version of a secret or config, when there is a new version. The update is an ordinary update of
/// the service. Not thread-safe.
/// </summary>
/// <remarks>
/// Each version is selected only once for a service (<see cref="DataVersions.GetSelected"/>). So if the update fails and is rolled back,
/// the service keeps its old version until there is a newer one. This controller must run before the orchestrators: then a new service gets
/// the latest version before its first task is created.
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
            change is { Action: ChangeAction.Create, New: (Secret or Config) and { } data }
            && _followers.TryGetValue(DataVersions.GetKey(data), out SortedSet<string>? followers)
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

    // Returns false if the controller cannot write more in this turn.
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

    // Returns false if the service must be updated in the next log entry.
    private bool TryUpdate(IStoreTransaction tx, string id)
    {
        if (tx.Get<Service>(id) is not { } service || VersionSelection.SelectLatest(tx, service) is not { } spec)
        {
            return true;
        }

        // The version of a spec is the index of its log entry. Two specs of a service must not have the same version.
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

    // An update in progress continues. Its end changes the service, which causes the next attempt. An update or a rollback that has
    // failed keeps its status, because that is the more urgent problem.
    private static void Pause(IStoreTransaction tx, Service service, string reason)
    {
        string message = $"update paused, because the service cannot use a new version: {reason}";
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
