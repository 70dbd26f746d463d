// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using Google.Protobuf;
using Swarm.Agent;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Hosting;
using Swarm.Hosting.Internal;
using Swarm.Manager;
using Swarm.Rpc;
using Swarm.Runtime;
using Swarm.Store;

namespace Micro.Managers;

/// <summary>
/// Full managers, as an application would host them, each with its own listener, certificate and state directory. They communicate over
/// gRPC with mutual TLS on loopback. The first manager is the leader.
/// </summary>
internal sealed class ManagerCluster : IAsyncDisposable
{
    private readonly List<SwarmNode> _nodes = [];
    private readonly List<NodeStateDirectory> _directories = [];
    private readonly string _directory;

    private ManagerCluster(string directory) => _directory = directory;

    public StoreWriter Leader => _nodes[0].Manager!.Writer;

    /// <summary>Gets the path of the leader's control socket.</summary>
    public string ControlSocket => Path.Combine(_directory, "1.sock");

    /// <summary>Gets the size of the leader's state directory in bytes.</summary>
    public long BytesOnDisk => new DirectoryInfo(_directories[0].Path).EnumerateFiles("*", SearchOption.AllDirectories).Sum(f => f.Length);

    public static async Task<ManagerCluster> StartAsync(string directory, int managers)
    {
        var group = new ManagerCluster(Directory.CreateDirectory(directory).FullName);
        try
        {
            string first = await group.AddAsync("", "");
            string token = group.Leader.Committed.All<Cluster>().Single().RootCa.JoinTokens.Manager;
            while (group._nodes.Count < managers)
            {
                await group.AddAsync(first, token);
            }

            await group.WaitForAllAsync(await group.CreateAsync("the first", ByteString.Empty));
            return group;
        }
        catch
        {
            await group.DisposeAsync();
            throw;
        }
    }

    /// <summary>Creates an object for the benchmark to update.</summary>
    /// <returns>The object's ID.</returns>
    public Task<string> CreateAsync(string name, ByteString data) => Leader.SubmitAsync<string>("bench.create", tx =>
        {
            string id = tx.Ids.NewId();
            tx.Create(
                new Config
                {
                    Id = id,
                    Spec = new ConfigSpec
                    {
                        Annotations = new Annotations { Name = name },
                        Data = data,
                    },
                }
            );
            return _ => id;
        });

    /// <summary>Waits until every manager has the object, so that none is still catching up when the measurement starts.</summary>
    public async Task WaitForAllAsync(string id)
    {
        foreach (SwarmNode node in _nodes)
        {
            using FeedReader feed = node.Manager!.Writer.Feed.Subscribe();
            while (node.Manager.Writer.Committed.Get<Config>(id) is null && await feed.WaitAsync())
            {
                while (feed.TryRead(out _)) { }
            }
        }
    }

    public async ValueTask DisposeAsync()
    {
        for (int i = _nodes.Count - 1; i >= 0; i--)
        {
            await _nodes[i].DisposeAsync();
            _directories[i].Dispose();
        }

        Directory.Delete(_directory, recursive: true);
    }

    private static string FreeAddress()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        return listener.LocalEndpoint.ToString()!;
    }

    private async Task<string> AddAsync(string join, string token)
    {
        string name = $"{_nodes.Count + 1}";
        string address = FreeAddress();
        var issuer = CertificateIssuer.Default;
        var mailboxes = new ThreadPoolMailboxFactory();
        var directory = new NodeStateDirectory(Path.Combine(_directory, name), issuer);
        _directories.Add(directory);
        _nodes.Add(
            new SwarmNode(
                new SwarmNodeOptions
                {
                    StateDirectory = directory.Path,
                    Hostname = name,
                    Addresses = { Listen = address, ControlSocket = Path.Combine(_directory, $"{name}.sock") },
                    Cluster = { JoinAddress = join, JoinToken = token },
                    Placement = { Availability = NodeSpec.Types.Availability.Drain },
                },
                new SwarmNodeDependencies
                {
                    Executors = [new InProcessExecutor(mailboxes)],
                    Identity = directory,
                    Tasks = TaskStateStore.InFile(directory.File("tasks.db"), mailboxes),
                    Issuer = issuer,
                    Mailboxes = mailboxes,
                    ManagerState = new ManagerStateDirectory(directory.Path),
                }
            )
        );
        await _nodes[^1].StartAsync();
        return address;
    }
}
