// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;

namespace Swarm.Jobs;

// What job kinds share: queues and former names. See "Shared queues" in the README.
internal sealed partial class ClaimIndex
{
    private readonly Dictionary<string, QueueIndex> _queues = new(StringComparer.Ordinal);

    /// <summary>Gets the kinds whose stored queue, queue pause or names may be out of date.</summary>
    public HashSet<WorkIndex> StaleKinds { get; } = [];

    /// <summary>Gets the kinds that hosts declare in different queues.</summary>
    public HashSet<WorkIndex> ContestedKinds { get; } = [];

    /// <summary>Makes the controller check the kinds that are waiting for room in a queue.</summary>
    public void Wake(QueueIndex queue)
    {
        queue.HasUsageChanged = false;
        foreach (WorkIndex kind in queue.Kinds)
        {
            if (kind.HasReadyClaims)
            {
                ChangedWork.Add(kind.Id);
            }
        }
    }

    private static bool AreAliases(WorkStatus? a, WorkStatus? b) =>
        a is not null
        && b is not null
        && a.Work != b.Work
        && (a.RenamedTo == b.Work || b.RenamedTo == a.Work || (a.RenamedTo.Length > 0 && a.RenamedTo == b.RenamedTo));

    private void CheckDeclaration(WorkIndex kind)
    {
        StaleKinds.Add(kind);
        ChangedWork.Add(kind.Id);
    }

    private void SetStatus(WorkIndex work, WorkStatus? status)
    {
        WorkStatus? old = work.Status;
        work.Status = status;
        if (!work.Rules.IsJob)
        {
            return;
        }

        if (status is null)
        {
            StaleKinds.Remove(work);
            ContestedKinds.Remove(work);
        }
        else if (old?.Queue != status.Queue)
        {
            CheckDeclaration(work);
        }

        if (old is null)
        {
            UpdateMaxConcurrency(work);
        }

        SetQueue(work, status?.Queue ?? "");
        if (old?.RenamedTo != status?.RenamedTo)
        {
            WorkIndex[] affected = [work, .. work.Aliases.Union(FindAliases(work))];
            foreach (WorkIndex kind in affected)
            {
                kind.SetAliases(FindAliases(kind));
                ChangedWork.Add(kind.Id);
            }
        }
    }

    private WorkIndex[] FindAliases(WorkIndex kind) => [.. Work.Values.Where(other => AreAliases(kind.Status, other.Status))];

    private void SetQueue(WorkIndex kind, string name)
    {
        QueueIndex old = kind.Queue;
        if (old.Name == name)
        {
            return;
        }

        QueueIndex queue = _queues.GetValueOrDefault(name) ?? new QueueIndex(name);
        if (name.Length > 0 && _queues.TryAdd(name, queue))
        {
            queue.SetLimits(ClaimPlacement.FindLimits(name, Hosts.Values));
        }

        old.Move(kind, queue, Hosts.Values.SelectMany(static host => host.Claims).Where(claim => claim.Work == kind));
        Wake(old);
        if (old.Kinds.Count == 0)
        {
            _queues.Remove(old.Name);
        }
    }

    private void UpdateQueues(HostIndex host)
    {
        foreach (IGrouping<string, WorkOffer> offers in host.Queues)
        {
            foreach (WorkOffer offer in offers)
            {
                CheckDeclaration(GetChangedWork(offer.Work));
                if (offer.MaxConcurrency > 0)
                {
                    UpdateMaxConcurrency(Work[offer.Work]);
                }
            }

            if (_queues.TryGetValue(offers.Key, out QueueIndex? queue))
            {
                queue.SetLimits(ClaimPlacement.FindLimits(queue.Name, Hosts.Values));
                Wake(queue);
            }
        }
    }

    private void UpdateMaxConcurrency(WorkIndex kind)
    {
        kind.MaxConcurrency = Hosts
            .Values.Where(host => host.Offers(kind) && host.GetOffer(kind).MaxConcurrency > 0)
            .Min(host => (uint?)host.GetOffer(kind).MaxConcurrency);
        foreach (WorkIndex alias in kind.Aliases)
        {
            ChangedWork.Add(alias.Id);
        }
    }

    private void WakeAliases(ClaimEntry job)
    {
        if (job.Group.Length > 0 || job.Work.GetAvailableCapacity() is not null)
        {
            foreach (WorkIndex alias in job.Work.Aliases)
            {
                ChangedWork.Add(alias.Id);
            }
        }
    }

    // During a rollout, kinds in different queues can share one host's concurrency. The kind with the oldest job is woken first.
    private void WakeOtherQueues(ClaimEntry released)
    {
        if (
            ContestedKinds.Count == 0
            || !released.Work.Rules.IsJob
            || !Hosts.TryGetValue(released.LeaseId, out HostIndex? host)
            || !host.Offers(released.Work)
        )
        {
            return;
        }

        IEnumerable<ClaimEntry> heads = host.Queues[host.GetOffer(released.Work).GetQueueName()]
            .Select(offer => Work.GetValueOrDefault(offer.Work))
            .Select(static kind => kind?.Suspects.Min ?? kind?.Ready.First)
            .OfType<ClaimEntry>();
        foreach (ClaimEntry head in heads.Order(ClaimEntry.ByPriority))
        {
            ChangedWork.Add(head.Work.Id);
        }
    }
}
