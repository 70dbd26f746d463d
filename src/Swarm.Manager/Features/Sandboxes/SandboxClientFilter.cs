// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Grpc.Core;
using Grpc.Core.Interceptors;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Rpc;
using Swarm.Rpc.Internal;
using Swarm.Store;
using Operation = Swarm.Api.Ext.TaskRequest.OperationOneofCase;

namespace Swarm.Manager;

/// <summary>A server interceptor that confines sandbox-only clients to their own sandboxes. Thread-safe.</summary>
/// <remarks>
/// It moves the IDs in a request into the client's namespace, and those in a response out of it. Any message type or task operation that
/// is not listed here is denied, even if the method's roles include <see cref="AllowedCallers.SandboxClient"/>.
/// </remarks>
internal sealed class SandboxClientFilter(StoreWriter store) : Interceptor
{
    // A quarter of what a manager accepts from all callers.
    private const int MaxTaskStreams = 4096;
    private const int MaxLogReaders = 200;
    private const int MaxUsageReaders = 25;

    // The default for a command. Its output is kept on the node's disk, outside the sandbox's limits.
    private const long MaxOutputBytes = 16 << 20;

    private const string OpenMethod = "/swarm.ext.v1.TaskStreams/Open";

    private readonly Dictionary<(string Client, string Method), int> _streams = [];

    /// <summary>Gets the record of a sandbox-only client.</summary>
    /// <exception cref="SwarmException">The client was revoked.</exception>
    public static ClientInfo GetClient(IStoreReader state, string id) =>
        ClientRecords.Get(state, id) is { } client && client.Sandboxes is not null
            ? client
            : throw new SwarmException(SwarmErrorCode.PermissionDenied, "Permission denied: this client was revoked");

    /// <summary>Gets the name of the sandbox-only client that made a call, or null for any other role.</summary>
    public static string? FindOwner(IStoreReader state, ServerCallContext call) =>
        call.GetCaller() is { Role: CallerRole.SandboxClient } caller ? GetClient(state, caller.NodeId).Name : null;

    public static SwarmException Deny(string action) =>
        new(SwarmErrorCode.PermissionDenied, $"Permission denied: this sandbox-only client cannot {action}");

    /// <summary>Checks an operation on a task, and returns the client that must own the task, or null for any other role.</summary>
    public static string? CheckOperation(IStoreReader state, ICallerIdentity caller, TaskRequest request)
    {
        if (caller.Role != CallerRole.SandboxClient)
        {
            return null;
        }

        switch (request.OperationCase)
        {
            case Operation.StartCommand when request.StartCommand.Program.User.Length > 0:
                throw Deny("choose a command's user");
            case Operation.StartCommand when request.StartCommand.MaxOutputBytes > MaxOutputBytes:
                throw Deny($"raise a command's output limit above {MaxOutputBytes >> 20} MiB");
            case Operation.StartCommand or Operation.ReadOutput or Operation.Control or Operation.CancelCommand or Operation.ListCommands:
            case Operation.Upload or Operation.Download or Operation.ListFiles or Operation.MoveFile or Operation.DeleteFile:
            case Operation.Connect or Operation.ListRefusals:
                return GetClient(state, caller.NodeId).Name;
            default:
                throw Deny($"use the operation {request.OperationCase}");
        }
    }

    public override Task<TResponse> UnaryServerHandler<TRequest, TResponse>(
        TRequest request,
        ServerCallContext context,
        UnaryServerMethod<TRequest, TResponse> continuation
    )
    {
        return FindClient(context) is { } client ? RunAsync(client) : continuation(request, context);

        async Task<TResponse> RunAsync(ClientInfo client)
        {
            // If this manager stops leading, the original request is forwarded and filtered again.
            TRequest copy = request is IDeepCloneable<TRequest> message ? message.Clone() : throw Deny($"call {context.Method}");
            Confine(copy, client, context.Method);
            return (TResponse)Reveal(await continuation(copy, context), client);
        }
    }

    public override Task ServerStreamingServerHandler<TRequest, TResponse>(
        TRequest request,
        IServerStreamWriter<TResponse> responseStream,
        ServerCallContext context,
        ServerStreamingServerMethod<TRequest, TResponse> continuation
    )
    {
        if (FindClient(context) is not { } client)
        {
            return continuation(request, responseStream, context);
        }

        (IList<string> taskIds, int limit) = request switch
        {
            SubscribeLogsRequest { Selector: { TaskIds.Count: > 0, ServiceIds.Count: 0, NodeIds.Count: 0 } logs } => (
                logs.TaskIds,
                MaxLogReaders
            ),
            ReadUsageRequest { TaskIds.Count: > 0, ServiceIds.Count: 0, NodeIds.Count: 0 } usage => (usage.TaskIds, MaxUsageReaders),
            _ => throw Deny($"call {context.Method} for anything but its own sandboxes"),
        };
        return taskIds.All(id => SandboxOwners.Owns(client.Name, store.Committed.Get<ClusterTask>(id)))
            ? LimitAsync(client, context.Method, limit, () => continuation(request, responseStream, context))
            : throw NotFound();
    }

    // The service calls CheckOperation once it has read the request.
    public override Task DuplexStreamingServerHandler<TRequest, TResponse>(
        IAsyncStreamReader<TRequest> requestStream,
        IServerStreamWriter<TResponse> responseStream,
        ServerCallContext context,
        DuplexStreamingServerMethod<TRequest, TResponse> continuation
    )
    {
        if (FindClient(context) is not { } client)
        {
            return continuation(requestStream, responseStream, context);
        }

        return context.Method == OpenMethod
            ? LimitAsync(client, OpenMethod, MaxTaskStreams, () => continuation(requestStream, responseStream, context))
            : throw Deny($"call {context.Method}");
    }

    public override Task<TResponse> ClientStreamingServerHandler<TRequest, TResponse>(
        IAsyncStreamReader<TRequest> requestStream,
        ServerCallContext context,
        ClientStreamingServerMethod<TRequest, TResponse> continuation
    ) => FindClient(context) is null ? continuation(requestStream, context) : throw Deny($"call {context.Method}");

    private static SwarmException NotFound() =>
        new(SwarmErrorCode.NotFound, "the sandbox does not exist. It may have been removed or expired");

    private static void Confine(SandboxReference? sandbox, ClientInfo client)
    {
        if (sandbox is null)
        {
            throw new SwarmException(SwarmErrorCode.InvalidArgument, "the request must name a sandbox");
        }

        sandbox.Id = SandboxOwners.GetStoredId(client.Name, sandbox.Id);
    }

    private static object Reveal(object response, ClientInfo client) =>
        response switch
        {
            SandboxInfo info => Reveal(info, client),
            ListSandboxesResponse page => new ListSandboxesResponse
            {
                Sandboxes = { page.Sandboxes.Select(info => Reveal(info, client)) },
                NextPageToken = page.NextPageToken,
            },
            ListSnapshotsResponse page => new ListSnapshotsResponse
            {
                Snapshots = { page.Snapshots.Select(snapshot => Reveal(snapshot, client)) },
                NextPageToken = page.NextPageToken,
            },
            DataOperation operation => Reveal(operation, client),
            RemoveSandboxResponse or RemoveSnapshotResponse => response,
            _ => throw Deny("read the response"),
        };

    private static SandboxInfo Reveal(SandboxInfo info, ClientInfo client)
    {
        if (info.Labels.GetValueOrDefault(SandboxOwners.Label) != client.Name)
        {
            throw Deny("read the response");
        }

        SandboxInfo own = info.Clone();
        own.Id = SandboxOwners.GetOwnId(info.Id);
        own.Labels.Remove(SandboxOwners.Label);
        own.Protection?.Snapshot = own.Protection.Snapshot is { } latest ? Reveal(latest, client) : null;
        return own;
    }

    private static SnapshotInfo Reveal(SnapshotInfo snapshot, ClientInfo client) =>
        SandboxOwners.MaySee(client.Name, snapshot)
            ? snapshot.WithSandboxId(SandboxOwners.GetOwnId(snapshot.SandboxId))
            : throw Deny("read the response");

    private static DataOperation Reveal(DataOperation operation, ClientInfo client)
    {
        DataOperation own = operation.WithSnapshots([.. operation.Snapshots.Select(snapshot => Reveal(snapshot, client))]);
        own.Spec = new DataOperationSpec { Id = operation.Spec.Id };
        return own;
    }

    private ClientInfo? FindClient(ServerCallContext context) =>
        context.GetCaller() is { Role: CallerRole.SandboxClient } caller ? GetClient(store.Committed, caller.NodeId) : null;

    private void Confine(object request, ClientInfo client, string method)
    {
        switch (request)
        {
            case CreateSandboxRequest { Spec: not null }:
                throw Deny("start a run or describe a sandbox. Claim one from a pool with ClaimAsync");
            case CreateSandboxRequest { IsRestored: true }:
                throw Deny("restore a backup");
            case CreateSandboxRequest claim when !claim.HasSnapshotId && !client.Sandboxes.Pools.Contains(claim.Pool):
                throw Deny($"claim from that pool. Use {string.Join(" or ", client.Sandboxes.Pools)}");
            case CreateSandboxRequest claim:
                claim.Id = SandboxOwners.GetStoredId(client.Name, claim.Id);
                break;
            case ListSandboxesRequest list:
                list.Labels[SandboxOwners.Label] = client.Name;
                break;
            case SandboxReference sandbox:
                Confine(sandbox, client);
                break;
            case GetSandboxRequest get:
                Confine(get.Sandbox, client);
                break;
            case SuspendSandboxRequest suspension:
                Confine(suspension.Sandbox, client);
                break;
            case RestoreSandboxRequest restore:
                Confine(restore.Sandbox, client);
                break;
            case DataOperationSpec { SnapshotSandbox: { } sandbox }:
                Confine(sandbox, client);
                break;
            case DataOperationSpec { RestoreSandbox: { } sandbox, Image.Length: 0 }:
                Confine(sandbox, client);
                break;
            case ListSnapshotsRequest { SandboxId.Length: > 0 } snapshots:
                snapshots.SandboxId = SandboxOwners.GetStoredId(client.Name, snapshots.SandboxId);
                break;
            case ListSnapshotsRequest or SnapshotReference or DataOperationReference:
                // The service looks these up among the client's own.
                break;
            case RenewSandboxRequest renewal:
                Confine(renewal.Sandbox, client);
                CheckLifetime(renewal, client);
                break;
            default:
                throw Deny($"call {method}");
        }
    }

    private void CheckLifetime(RenewSandboxRequest renewal, ClientInfo client)
    {
        if (renewal.Lifetime is null)
        {
            return;
        }

        StoreView state = store.Committed;
        SandboxInfo? info = SandboxRecords.Find(state, SandboxRecords.GetKey(renewal.Sandbox.Id))?.Info;
        if (info is null || !SandboxRecords.Matches(info, renewal.Sandbox.TaskId))
        {
            throw NotFound();
        }

        if (!client.Sandboxes.Pools.Contains(info.Pool) || SandboxRecords.FindPool(state, info.Pool) is not { } pool)
        {
            throw Deny($"extend the sandbox, because it can no longer claim from pool '{info.Pool}'");
        }

        TimeSpan limit = pool.Settings.Spec.Lifetime.ToTimeSpan();
        bool isUnlimited = pool.Settings.Spec.SuspendAfter is not null && SandboxSpecs.HasDefaultLifetime(pool.Settings.Spec);
        if (!isUnlimited && renewal.Lifetime.OrDefault(TimeSpan.MaxValue) > limit)
        {
            throw Deny($"extend a sandbox by more than its pool's lifetime, which is {GoDuration.Describe(limit)}");
        }

        // The ID may be claimed again from another pool before the renewal is applied.
        renewal.Sandbox.TaskId = info.TaskId;
    }

    private async Task LimitAsync(ClientInfo client, string method, int limit, Func<Task> serve)
    {
        (string, string) key = (client.Name, method);
        lock (_streams)
        {
            int open = _streams.GetValueOrDefault(key);
            if (open >= limit)
            {
                throw new SwarmException(
                    SwarmErrorCode.ResourceExhausted,
                    $"client {client.Name} already has {limit} open calls to {method}. Close some first"
                );
            }

            _streams[key] = open + 1;
        }

        try
        {
            await serve();
        }
        finally
        {
            lock (_streams)
            {
                if (--_streams[key] == 0)
                {
                    _streams.Remove(key);
                }
            }
        }
    }
}
