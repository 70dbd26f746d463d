// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Removes the expired certificates of removed nodes from the blacklist of the cluster. Not thread-safe.</summary>
/// <remarks>
/// The clocks of nodes can differ, so a certificate stays on the list for some time after it expired. An entry without an expiry time is
/// kept.
/// </remarks>
internal sealed class BlacklistPruning : IController
{
    /// <summary>The time from the expiry of a certificate to its removal from the list: 7 days.</summary>
    public static readonly TimeSpan Grace = TimeSpan.FromDays(7);

    // If the clock is ahead, a revoked certificate would work again after the clock was corrected. Wrong clocks rarely last this long.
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
