// SPDX-License-Identifier: Apache-2.0
using System.Security.Cryptography;
using System.Text;
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Grpc.Core;
using Swarm.Api.Objects;
using Swarm.Rpc.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// Makes writes with an idempotency key idempotent. The transaction of a write also stores its result, the receipt. So each later leader
/// responds to a retry with this result, and changes nothing.
/// </summary>
internal static class Receipts
{
    /// <summary>The kind of the resources.</summary>
    public const string Kind = "swarm.ext.v1.receipt";

    /// <summary>The maximum number of receipts. A new one replaces the oldest one.</summary>
    public const int MaxReceipts = 256;

    private static readonly ResourceRing Ring = new("receiptlog", MaxReceipts);

    /// <summary>Runs a write, unless an earlier attempt of the call has run it.</summary>
    /// <returns>The result of the write. Each reader of the cluster can read it, so it must not be secret.</returns>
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

    /// <summary>Runs a write without a result, unless an earlier attempt of the call has run it.</summary>
    public static void WriteOnce(IStoreTransaction tx, ServerCallContext context, Action write)
    {
        if (Find<Empty>(tx, context) is null)
        {
            write();
            Add(tx, context, new Empty());
        }
    }

    /// <summary>Finds the result of an earlier attempt of a call. Null if there is none.</summary>
    public static T? Find<T>(IStoreReader state, ServerCallContext context)
        where T : class, IMessage, new() =>
        FindName(context) is { } name ? ManagedKinds.ReadPayload<T>(state.GetByName<Resource>(name)) : null;

    /// <summary>Stores the result of a call, if the call has an idempotency key.</summary>
    public static void Add(IStoreTransaction tx, ServerCallContext context, IMessage result)
    {
        if (FindName(context) is not { } name)
        {
            return;
        }

        string id = Ring.MakeRoom(tx);
        ManagedKinds.Write(tx, Kind, "The results of the last writes, for retries. The managers write these resources.", name, result, id);
    }

    // The hash limits the length, and hides the key from other callers.
    private static string? FindName(ServerCallContext context) =>
        context.RequestHeaders?.GetValue(RetryProtocol.KeyHeader) is { Length: > 0 } key
            ? $"{Kind}.{Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes($"{context.Method} {key}")), 0, 16)}"
            : null;
}
