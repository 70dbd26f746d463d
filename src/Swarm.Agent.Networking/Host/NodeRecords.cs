// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Microsoft.Extensions.Logging;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Networking.Internal;

namespace Swarm.Agent.Networking;

/// <summary>
/// Connects the state of the node with the files and settings of its machine. An error of a file is logged, and the node continues. The
/// methods block for a short time. Thread-safe.
/// </summary>
/// <param name="options">The options of the node.</param>
/// <param name="state">The state of the node.</param>
/// <param name="namespaces">The namespaces of tasks.</param>
/// <param name="logger">Receives errors and problems.</param>
internal sealed class NodeRecords(NodeNetworksOptions options, NodeState state, TaskNamespaces namespaces, ILogger logger) : IDisposable
{
    private const int UnknownMtu = 1500;
    private readonly Lock _gate = new();
    private readonly HostLinks _links = new();
    private readonly HashSet<string> _problems = new(StringComparer.Ordinal);
    private NetworkChanges? _saved;
    private Node? _settings;

    public NodeFiles Files { get; } = new(options.StateDirectory);

    /// <summary>Checks whether this machine has an address.</summary>
    public bool HasAddress(IPAddress address) => _links.Has(address);

    /// <summary>Gets the names of the links of this machine.</summary>
    public IReadOnlySet<string> GetLinks() => _links.GetNames();

    /// <summary>Loads what an earlier run saved, and removes the tasks that the node no longer has.</summary>
    /// <param name="known">The ids of the tasks that the node has. Null if it does not know them yet. Then all tasks stay.</param>
    /// <returns>The tasks that still have their namespace. The others get a new namespace when they start.</returns>
    public IReadOnlyList<LocalTask> Restore(HashSet<string>? known)
    {
        // Each step has its own error handling. A file that cannot be read or deleted must not disconnect the tasks that still run.
        var tasks = new List<LocalTask>();
        Try(() =>
        {
            Files.Create();
            if (!state.IsStarted && Files.LoadNode() is { } node)
            {
                state.Restore(node);
                if (Files.LoadContent() is { } content)
                {
                    state.Load(content);
                }
            }
        });

        // The size of packets depends on the address of the node, so the node must know its address before.
        Try(ReadMachine);
        Try(() =>
        {
            IEnumerable<string> all = Files.LoadTasks().Select(static t => t.Id).Union(namespaces.GetTasks());
            foreach (string id in known is null ? [] : all.Except(known).ToList())
            {
                state.RemoveTask(id);
                Try(() => Delete(id));
            }

            tasks.AddRange(
                Files
                    .LoadTasks()
                    .Where(t => known?.Contains(t.Id) != false && namespaces.Exists(t.Id))
                    .Select(t => LocalTask.Create(t, namespaces.GetName(t.Id)))
                    .OfType<LocalTask>()
            );
        });
        return tasks;
    }

    /// <summary>Applies the settings of the cluster for this node, and saves them.</summary>
    public void Configure(Node node)
    {
        bool isSame = state.Configure(node);
        Try(ReadMachine);
        Try(() =>
        {
            if (!isSame)
            {
                Files.DeleteContent();
            }

            var status = new NodeStatus { Addr = $"{state.Address}" };
            var settings = new Node
            {
                Id = node.Id,
                VXLANUDPPort = node.VXLANUDPPort,
                Status = status,
            };
            if (!settings.Equals(_settings))
            {
                Files.SaveNode(settings);
                _settings = settings;
            }
        });
    }

    /// <summary>Deletes the namespace and the file of a task.</summary>
    /// <exception cref="IOException">The namespace or the file cannot be deleted.</exception>
    public void Delete(string taskId)
    {
        namespaces.Delete(taskId);
        Files.DeleteTask(taskId);
    }

    /// <summary>Deletes the namespaces of all tasks, and all files.</summary>
    public void Clear() =>
        Try(() =>
        {
            foreach (string task in namespaces.GetTasks())
            {
                namespaces.Delete(task);
            }

            Files.Clear();
            _saved = null;
            _settings = null;
        });

    /// <summary>Reads the settings of the machine again, saves the content of the networks, and logs new problems.</summary>
    public void Maintain()
    {
        var problems = new List<string>(state.Problems);
        Try(() =>
        {
            if (!Files.IsCreated)
            {
                return;
            }

            ReadMachine();
            if (state.HasNetworks && state.Address is { } address && !_links.Has(address))
            {
                problems.Add(
                    $"tasks of other nodes cannot reach this node: this machine does not have the address {address}. Set its own address for "
                        + "traffic between tasks with --data-path-addr."
                );
            }

            if (state.GetContent() is { } content && !content.Equals(_saved))
            {
                Files.SaveContent(content);
                _saved = content;
            }
        });
        foreach (string problem in problems.Where(p => !_problems.Contains(p)))
        {
            NetworksLog.Problem(logger, problem);
        }

        _problems.Clear();
        _problems.UnionWith(problems);
    }

    public void Dispose() => _links.Dispose();

    private void ReadMachine()
    {
        ResolverSettings resolver = ResolverSettings.ReadMachine();
        state.SetMachine(state.Address is { } address ? _links.GetMtu(address) : UnknownMtu, options.ParseDnsServers() ?? resolver.Servers);
        Files.SaveResolvConf(resolver.ToTaskFile());
    }

    private void Try(Action work)
    {
        lock (_gate)
        {
            try
            {
                work();
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                NetworksLog.NotSaved(logger, e.Message);
            }
        }
    }
}

/// <summary>
/// Reads the network links of the machine: those in the network namespace of the thread that creates the object. Thread-safe.
/// </summary>
internal sealed class HostLinks : IDisposable
{
    private const int DefaultMtu = 1500;
    private readonly LinkClient _links = new();

    /// <summary>Checks whether this machine has an address.</summary>
    public bool Has(IPAddress address) => _links.GetAddresses().Any(a => a.Address.Equals(address));

    public IReadOnlySet<string> GetNames() => _links.GetLinks().Select(static l => l.Name).ToHashSet(StringComparer.Ordinal);

    /// <summary>Gets the largest packet that the link with an address transports.</summary>
    /// <returns>The size in bytes. 1,500 for the loopback link, and if the machine does not have the address itself.</returns>
    public int GetMtu(IPAddress address)
    {
        if (
            IPAddress.IsLoopback(address) || _links.GetAddresses().FirstOrDefault(a => a.Address.Equals(address)) is not { Link: > 0 } found
        )
        {
            return DefaultMtu;
        }

        return _links.GetLinks().FirstOrDefault(l => l.Index == found.Link)?.Mtu ?? DefaultMtu;
    }

    public void Dispose() => _links.Dispose();
}
