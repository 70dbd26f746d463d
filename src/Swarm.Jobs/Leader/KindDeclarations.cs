// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Store;

namespace Swarm.Jobs;

/// <summary>Derives a job kind's queue and names from its hosts' declarations, without side effects.</summary>
internal static class KindDeclarations
{
    /// <summary>Returns an updated copy of a kind's status. A kind without hosts keeps its queue and names.</summary>
    public static WorkStatus Apply(WorkStatus stored, IEnumerable<HostLease> leases, IStoreReader state)
    {
        WorkStatus status = stored.Clone();
        bool isNewest = true;
        foreach (HostLease lease in leases.Where(static lease => !lease.IsExpired).OrderByDescending(static lease => lease.Position))
        {
            if (lease.Offers.FirstOrDefault(other => other.Work == status.Work) is not { } offer)
            {
                continue;
            }

            status.Queue = isNewest ? offer.GetQueueName() : status.Queue;
            isNewest = false;
            status.RenamedTo = offer.RenamedTo;
            status.FormerWork.Clear();
            status.FormerWork.Add(lease.Offers.Where(other => other.RenamedTo == status.Work).Select(static other => other.Work));

            // An old host that restarts during a rollout must not undo a rename, so the search continues until a lease has one.
            if (status.RenamedTo.Length + status.FormerWork.Count > 0)
            {
                break;
            }
        }

        // A rename carries the pause over once, when the former name is first declared.
        status.IsPaused |= status.FormerWork.Except(stored.FormerWork).Any(id => ClaimRecords.FindWork(state, id) is { IsPaused: true });
        status.IsQueuePaused = ClaimRecords.IsQueuePaused(state, status.Queue);
        return status;
    }

    /// <summary>Gets the other names under which the jobs of a renamed kind can be stored.</summary>
    public static string[] GetOtherNames(string work, Func<string, WorkStatus?> findWork)
    {
        WorkStatus? kind = findWork(work);
        kind = kind is { RenamedTo.Length: > 0 } ? findWork(kind.RenamedTo) : kind;
        return kind is { FormerWork.Count: > 0 }
            ? [.. kind.FormerWork.Prepend(kind.Work).Where(name => name != work && findWork(name) is { IsRemoved: false })]
            : [];
    }

    /// <summary>Gets whether the work appears in listings. A former name appears only while something is stored under it.</summary>
    public static bool IsListed(WorkStatus work) => !work.IsRemoved && (work.RenamedTo.Length == 0 || work.Bytes > 0);
}
