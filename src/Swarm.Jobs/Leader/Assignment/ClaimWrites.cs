// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Store;

namespace Swarm.Jobs;

/// <summary>Write helpers for <see cref="ClaimController"/>. Each returns false when the turn's write budget is exhausted.</summary>
internal static class ClaimWrites
{
    public static bool TryUpdateClaims(this IControllerContext context, Action<ClaimTransaction> update) =>
        context.TryUpdate(tx => ClaimTransaction.Run(tx, update));

    /// <summary>Updates claims in as many transactions as needed. The update must remove each claim from the selection.</summary>
    public static bool TryChangeAll(
        this IControllerContext context,
        IEnumerable<ClaimEntry> selection,
        Action<ClaimTransaction, Claim> change
    ) => context.TryProcessAll(selection, (claims, entry) => change(claims, claims.Find(entry.Id)!));

    /// <summary>Like <c>TryChangeAll</c>, but for any type of index entry.</summary>
    public static bool TryProcessAll<T>(this IControllerContext context, IEnumerable<T> selection, Action<ClaimTransaction, T> change)
    {
        while (selection.Any())
        {
            if (!context.TryUpdateClaims(ChangeSome))
            {
                return false;
            }
        }

        return true;

        void ChangeSome(ClaimTransaction claims)
        {
            foreach (T entry in selection.TakeWhile(_ => !claims.IsFull))
            {
                change(claims, entry);
            }
        }
    }
}
