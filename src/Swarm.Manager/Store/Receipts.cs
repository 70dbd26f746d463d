// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Grpc.Core;
using Swarm.Api;
using Swarm.Api.Internal;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Rpc.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// Deduplicates writes that carry an idempotency key. Each write stores its result as a receipt in the same transaction, so any later
/// leader can answer a retry without reapplying it. Only the latest receipt is kept for each client session.
/// </summary>
internal static class Receipts
{
    /// <summary>The resource kind for receipts.</summary>
    public const string Kind = "swarm.ext.v1.receipt";

    /// <summary>The maximum number of receipts, beyond which the oldest is evicted.</summary>
    public const int MaxReceipts = 256;

    // A receipt is always written to the newer half of the ring, so it outlasts this many new ones.
    private const int HalfRing = MaxReceipts / 2;
    private const string NumberLabel = "number";

    // Covers the 10 s that a retry can wait for a leader on its way here, and clock skew between leaders.
    private static readonly TimeSpan AgeMargin = TimeSpan.FromSeconds(30);

    private static readonly ResourceRing Ring = new("receiptlog", MaxReceipts);

    /// <summary>Runs a write unless an earlier attempt of the same call already did.</summary>
    /// <returns>The result of the write. It is visible to anyone with read access to the cluster, so it must not contain secrets.</returns>
    public static T WriteOnce<T>(IStoreTransaction tx, ServerCallContext context, Func<T> write)
        where T : class, IMessage, new()
    {
        if (Find<T>(tx, context) is { } earlier)
        {
            return earlier;
        }

        T result = write();
        Add(tx, context, result);
        return result;
    }

    /// <summary>Runs a write that has no result, unless an earlier attempt of the same call already did.</summary>
    public static void WriteOnce(IStoreTransaction tx, ServerCallContext context, Action write)
    {
        if (Find<Empty>(tx, context) is null)
        {
            write();
            Add(tx, context, new Empty());
        }
    }

    /// <summary>Returns the result of an earlier attempt of a call, or null if there is none.</summary>
    /// <exception cref="SwarmException">An earlier attempt may have been applied, but its receipt is gone.</exception>
    public static T? Find<T>(IStoreTransaction tx, ServerCallContext context)
        where T : class, IMessage, new()
    {
        if (FindKey(context) is not { } key)
        {
            return null;
        }

        if (tx.GetByName<Resource>(key.Name) is not { } receipt)
        {
            RequireNotEvicted(tx, context);
            return null;
        }

        ulong applied = GetNumber(receipt);
        if (key.Number < applied)
        {
            throw new SwarmException(
                SwarmErrorCode.Aborted,
                "the call was ignored because it arrived after a later call from the same client"
            );
        }

        return key.Number == applied ? ManagerRecords.ReadPayload<T>(receipt) : null;
    }

    /// <summary>Stores the result of a call, if the call has an idempotency key.</summary>
    public static void Add(IStoreTransaction tx, ServerCallContext context, IMessage result)
    {
        if (FindKey(context) is not { } key)
        {
            return;
        }

        var annotations = new Annotations { Name = key.Name, Labels = { [NumberLabel] = $"{key.Number}" } };
        if (tx.GetByName<Resource>(key.Name) is { } stored)
        {
            if (Ring.Find(tx, HalfRing) is not { } middle || string.CompareOrdinal(stored.Id, middle.Id) < 0)
            {
                tx.Update(stored.WithAnnotations(annotations).WithPayload(Payloads.Pack(result)));
                return;
            }

            // The ring cannot have gaps, so an empty placeholder stays behind.
            tx.Update(stored.WithAnnotations(new Annotations { Name = $"{Kind}.{stored.Id}" }).WithPayload(Payloads.Pack(new Empty())));
        }

        ManagedKinds.EnsureExists(tx, Kind, "The results of recent writes, kept for retries. Maintained by the managers.");
        tx.Create(
            new Resource
            {
                Id = Ring.AllocateSlot(tx),
                Annotations = annotations,
                Kind = Kind,
                Payload = Payloads.Pack(result),
            }
        );
    }

    /// <summary>Gets the per-session sequence number of the write that a receipt records.</summary>
    public static ulong GetNumber(Resource receipt) =>
        receipt.Annotations.Labels.TryGetValue(NumberLabel, out string? digits)
        && ulong.TryParse(digits, CultureInfo.InvariantCulture, out ulong number)
            ? number
            : 0;

    private static void RequireNotEvicted(IStoreTransaction tx, ServerCallContext context)
    {
        // A client that wraps another one adds a second header, and HTTP may join the two. Their sum is the age of the first attempt.
        string[] ages = [.. context.RequestHeaders.GetAll(RetryProtocol.AgeHeader).SelectMany(static header => header.Value.Split(','))];
        if (ages.Length == 0 || Ring.Find(tx, MaxReceipts - 1) is null || Ring.Find(tx, HalfRing) is not { } middle)
        {
            return;
        }

        long ageMs = ages.Sum(static age => (long)(uint.TryParse(age, CultureInfo.InvariantCulture, out uint ms) ? ms : uint.MaxValue));
        TimeSpan covered = tx.Now.ToDateTimeOffset() - middle.Meta.CreatedAt.ToDateTimeOffset();
        if (covered <= TimeSpan.FromMilliseconds(ageMs) + AgeMargin)
        {
            const string Message =
                "the call was interrupted, and too many other clients have written since to tell whether it was applied. "
                + "Check the state before retrying";
            throw new SwarmException(SwarmErrorCode.OutcomeUnknown, Message) { Reason = RetryProtocol.SessionExpiredReason };
        }
    }

    // Hashing bounds the name's length and hides the key from other callers.
    private static (string Name, ulong Number)? FindKey(ServerCallContext context)
    {
        if (context.RequestHeaders?.GetValue(RetryProtocol.KeyHeader) is not { Length: > 0 } key)
        {
            return null;
        }

        (string session, ulong number) = RetryProtocol.ParseKey(key);
        byte[] hash = SHA256.HashData(Encoding.UTF8.GetBytes(number == 0 ? $"{context.Method} {key}" : session));
        return ($"{Kind}.{Convert.ToHexStringLower(hash, 0, 16)}", number);
    }
}
