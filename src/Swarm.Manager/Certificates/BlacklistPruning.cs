// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Prunes removed nodes' expired certificates from the cluster's blacklist. Not thread-safe.</summary>
/// <remarks>
/// Entries are kept for a grace period after they expire, to allow for clock skew. Entries with no expiration time are never pruned.
/// </remarks>
internal sealed class BlacklistPruning : IController
{
    /// <summary>How long a certificate stays on the blacklist after it expires: 7 days.</summary>
    public static readonly TimeSpan Grace = TimeSpan.FromDays(7);

    // Pruning while the clock is ahead would reinstate a revoked certificate once the clock is fixed. Clocks rarely stay wrong this long.
    private static readonly TimeSpan ClockTrustDelay = TimeSpan.FromDays(1);

    private const string TimerKey = "next";

    private readonly WorkQueue<string> _work = new();

    public string Name => "blacklist";

    public void Initialize(IControllerInitContext context) => context.ForEach<Cluster>(cluster => _work.Add(cluster.Id));

    public void OnChanged(in StoreChange change, IStoreReader head)
    {
        if (
            change.New is Cluster cluster
            && !ReferenceEquals((change.Old as Cluster)?.BlacklistedCertificates, cluster.BlacklistedCertificates)
        )
        {
            _work.Add(cluster.Id);
        }
    }

    public bool Reconcile(IControllerContext context)
    {
        foreach (string id in context.DueTimers)
        {
            _work.Add(id[TimerKey.Length..]);
        }

        return !_work.TryProcessAll(context, static (turn, id) => turn.Head.Get<Cluster>(id) is not { } cluster || Prune(turn, cluster));
    }

    private static bool Prune(IControllerContext context, Cluster cluster)
    {
        var left = new SortedDictionary<string, BlacklistedCertificate>(StringComparer.Ordinal);
        DateTimeOffset? next = null;
        foreach ((string node, BlacklistedCertificate certificate) in cluster.BlacklistedCertificates)
        {
            DateTimeOffset? end = certificate.Expiry.ToTime()?.After(Grace);
            end = end < context.Time.Since + ClockTrustDelay ? context.Time.Since + ClockTrustDelay : end;
            if (end is null || end > context.Now)
            {
                left.Add(node, certificate);
                next = end is null || next < end ? next : end;
            }
        }

        if (next is { } due)
        {
            context.SetTimer(TimerKey + cluster.Id, due);
        }
        else
        {
            context.CancelTimer(TimerKey + cluster.Id);
        }

        return left.Count == cluster.BlacklistedCertificates.Count
            || context.TryUpdateOrSkip(cluster, tx => tx.Update(cluster.WithBlacklistedCertificates(left)));
    }
}
