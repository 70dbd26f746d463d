// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using Grpc.Core;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;

namespace Swarm.Agent.Networking.Tests.Docker;

/// <summary>A node's networks, and a manager that assigns addresses in <c>net1</c>. Records links instead of creating them.</summary>
internal sealed class FakeContainerHost : CallInvoker, IContainerHost
{
    private readonly ConcurrentDictionary<string, NetworkTask> _tasks = new(StringComparer.Ordinal);
    private readonly ManagerConnection _manager = new();
    private int _assigned = 10;

    public string NodeId => "node1";

    public IReadOnlyList<NodeNetwork> Networks { get; set; } = [Create("net1", "back", isAttachable: true)];

    public IReadOnlyList<NetworkTask> Tasks => [.. _tasks.Values.OrderBy(static t => t.Id, StringComparer.Ordinal)];

    /// <summary>The currently connected endpoints.</summary>
    public ConcurrentDictionary<string, ContainerEndpoint> Links { get; } = new(StringComparer.Ordinal);

    /// <summary>The links that are on the host rather than in a container.</summary>
    public HashSet<string> MachineLinks { get; } = new(StringComparer.Ordinal);

    /// <summary>Called after the tasks have changed.</summary>
    public Action OnChanged { get; set; } = static () => { };

    /// <summary>The error for the next address request, or null.</summary>
    public Status? Rejection { get; set; }

    public static NodeNetwork Create(string id, string name, bool isAttachable) =>
        new()
        {
            Network = new Network
            {
                Id = id,
                DriverState = new Driver { Name = "overlay" },
                Spec = new NetworkSpec
                {
                    Annotations = new Annotations { Name = name },
                    Attachable = isAttachable,
                },
                Ipam = new IPAMOptions
                {
                    Configs =
                    {
                        new IPAMConfig { Subnet = "10.0.1.0/24", Gateway = "10.0.1.1" },
                    },
                },
            },
            BalancerAddresses = { "10.0.1.4/24" },
        };

    /// <summary>Starts a session with the manager.</summary>
    public void Connect() => _manager.Set(this);

    /// <summary>Closes the session with the manager.</summary>
    public void Disconnect() => _manager.Remove(this);

    public IReadOnlySet<string> GetLinks() => MachineLinks;

    public Task<CallInvoker> GetManagerAsync(CancellationToken cancellationToken = default) => _manager.GetAsync(cancellationToken);

    public Task<NodeNetwork> GetNetworkAsync(string networkId, string? taskId, CancellationToken cancellationToken = default) =>
        cancellationToken.IsCancellationRequested
            ? Task.FromCanceled<NodeNetwork>(cancellationToken)
            : Task.FromResult(Networks.First(n => n.Network.Id == networkId));

    public Task ConnectAsync(ContainerEndpoint endpoint, CancellationToken cancellationToken = default)
    {
        Links[endpoint.Id] = endpoint;
        return Task.CompletedTask;
    }

    public Task UpdateAsync(
        string endpointId,
        Func<ContainerEndpoint, ContainerEndpoint> change,
        CancellationToken cancellationToken = default
    )
    {
        if (Links.TryGetValue(endpointId, out ContainerEndpoint? known))
        {
            Links.TryUpdate(endpointId, change(known), known);
        }

        return Task.CompletedTask;
    }

    public Task DisconnectAsync(string endpointId, CancellationToken cancellationToken = default)
    {
        Links.TryRemove(endpointId, out _);
        return Task.CompletedTask;
    }

    public override AsyncUnaryCall<TResponse> AsyncUnaryCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        string? host,
        CallOptions options,
        TRequest request
    )
    {
        object response = request switch
        {
            AttachNetworkRequest attach => Attach(attach),
            DetachNetworkRequest detach => Detach(detach),
            _ => throw new InvalidOperationException(method.FullName),
        };
        return new AsyncUnaryCall<TResponse>(
            response is Status error ? Task.FromException<TResponse>(new RpcException(error)) : Task.FromResult((TResponse)response),
            Task.FromResult(new Metadata()),
            static () => Status.DefaultSuccess,
            static () => [],
            static () => { }
        );
    }

    public override TResponse BlockingUnaryCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        string? host,
        CallOptions options,
        TRequest request
    ) => throw new InvalidOperationException();

    public override AsyncServerStreamingCall<TResponse> AsyncServerStreamingCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        string? host,
        CallOptions options,
        TRequest request
    ) => throw new InvalidOperationException();

    public override AsyncClientStreamingCall<TRequest, TResponse> AsyncClientStreamingCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        string? host,
        CallOptions options
    ) => throw new InvalidOperationException();

    public override AsyncDuplexStreamingCall<TRequest, TResponse> AsyncDuplexStreamingCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        string? host,
        CallOptions options
    ) => throw new InvalidOperationException();

    private object Attach(AttachNetworkRequest request)
    {
        if (Rejection is { } rejection)
        {
            return rejection;
        }

        int number = Interlocked.Increment(ref _assigned);
        string address = request.Config.Addresses.Count > 0 ? request.Config.Addresses[0] : $"10.0.1.{number}";
        var task = new NetworkTask
        {
            Id = $"attachment{number}",
            NodeId = NodeId,
            Networks =
            {
                new NetworkAddresses { NetworkId = request.Config.Target, Addresses = { address + "/24" } },
            },
        };
        _tasks[task.Id] = task;
        OnChanged();
        return new AttachNetworkResponse { AttachmentId = task.Id };
    }

    private object Detach(DetachNetworkRequest request)
    {
        bool existed = _tasks.TryRemove(request.AttachmentId, out _);
        OnChanged();
        return existed ? new DetachNetworkResponse() : new Status(StatusCode.NotFound, "attachment not found");
    }
}
