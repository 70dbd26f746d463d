// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Store.Tests.Support;

/// <summary>
/// A controller that depends on another controller's writes. For each service, it keeps a config with the number of running tasks. It only
/// counts reported changes and never rereads the tasks, so a missed or rolled-back change leaves the count wrong.
/// </summary>
internal sealed class TallyController : IController
{
    private readonly SortedSet<string> _services = new(StringComparer.Ordinal);
    private readonly SortedSet<string> _dirty = new(StringComparer.Ordinal);
    private readonly Dictionary<string, int> _running = new(StringComparer.Ordinal);

    public string Name => "tally";

    public static string IdOf(string serviceId) => "tally-" + serviceId;

    public void Initialize(IControllerInitContext context)
    {
        _services.UnionWith(context.Head.All<Service>().Select(s => s.Id));
        _dirty.UnionWith(_services);
        _dirty.UnionWith(context.Head.ByIdPrefix<Config>(IdOf("")).Select(c => c.Id[IdOf("").Length..]));
        foreach (ClusterTask task in context.Head.All<ClusterTask>())
        {
            Count(task, 1);
        }
    }

    public void OnChanged(in StoreChange change, IStoreReader head)
    {
        switch (change.Subject)
        {
            case Service service:
                _ = change.New is null ? _services.Remove(service.Id) : _services.Add(service.Id);
                _dirty.Add(service.Id);
                break;
            case ClusterTask:
                Count(change.Old as ClusterTask, -1);
                Count(change.New as ClusterTask, 1);
                break;
        }
    }

    public bool Reconcile(IControllerContext context)
    {
        foreach (string id in _dirty.ToArray())
        {
            if (!context.TryUpdate(tx => Write(tx, id)))
            {
                return true;
            }

            _dirty.Remove(id);
        }

        return false;
    }

    private void Count(ClusterTask? task, int sign)
    {
        if (task is { Status.State: TaskState.Running })
        {
            _running[task.ServiceId] = _running.GetValueOrDefault(task.ServiceId) + sign;
            _dirty.Add(task.ServiceId);
        }
    }

    private void Write(IStoreTransaction tx, string serviceId)
    {
        Config? old = tx.Get<Config>(IdOf(serviceId));
        if (!_services.Contains(serviceId))
        {
            if (old is not null)
            {
                tx.Remove<Config>(old.Id);
            }

            return;
        }

        string text = _running.GetValueOrDefault(serviceId).ToString(CultureInfo.InvariantCulture);
        var spec = new ConfigSpec
        {
            Annotations = new() { Name = IdOf(serviceId), Labels = { ["running"] = text } },
        };
        if (old is null)
        {
            tx.Create(new Config { Id = IdOf(serviceId), Spec = spec });
        }
        else if (old.Spec.Annotations.Labels["running"] != text)
        {
            tx.Update(old.WithSpec(spec));
        }
    }
}
