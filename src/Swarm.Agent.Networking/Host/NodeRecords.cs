// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Microsoft.Extensions.Logging;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Networking.Internal;

namespace Swarm.Agent.Networking;

/// <summary>
/// Synchronizes the node's state with its files and the host configuration. File errors are logged and are not fatal. Methods may block
/// briefly. Thread-safe.
/// </summary>
/// <param name="options">The node's networking options.</param>
/// <param name="state">The node's networking state.</param>
/// <param name="namespaces">The task network namespaces.</param>
/// <param name="logger">Logs errors and configuration problems.</param>
internal sealed class NodeRecords(NodeNetworksOptions options, NodeState state, TaskNamespaces namespaces, ILogger logger) : IDisposable
{
    private const int UnknownMtu = 1500;
    private readonly Lock _gate = new();
    private readonly HostLinks _links = new();
    private readonly HashSet<string> _problems = new(StringComparer.Ordinal);
    private NetworkChanges? _saved;
    private Node? _settings;

    public NodeFiles Files { get; } = new(options.StateDirectory);

    /// <summary>Determines whether the address is assigned to this host.</summary>
    public bool HasAddress(IPAddress address) => _links.Has(address);

    /// <summary>Gets the names of the host's links.</summary>
    public IReadOnlySet<string> GetLinks() => _links.GetNames();

    /// <summary>Loads the previous run's state and removes tasks that the node no longer has.</summary>
    /// <param name="known">The IDs of the node's tasks, or null to keep all tasks because the IDs are not known yet.</param>
    /// <returns>The tasks that still have their namespace. The others get a new namespace when they start.</returns>
    public IReadOnlyList<LocalTask> Restore(HashSet<string>? known)
    {
        // Handle errors per step, so that one bad file doesn't disconnect running tasks.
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

        // The MTU depends on the node's address, which must be restored first.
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

    /// <summary>Applies and saves this node's cluster settings.</summary>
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

    /// <summary>Deletes a task's namespace and state file.</summary>
    /// <exception cref="IOException">The namespace or the file cannot be deleted.</exception>
    public void Delete(string taskId)
    {
        namespaces.Delete(taskId);
        Files.DeleteTask(taskId);
    }

    /// <summary>Deletes all task namespaces and state files.</summary>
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

    /// <summary>Rereads the host configuration, saves the network state and logs new problems.</summary>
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
                    $"tasks on other nodes cannot reach this node: this machine does not have the address {address}. Set --data-path-addr "
                        + "to one of its addresses."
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

/// <summary>Queries the links in the creating thread's network namespace. Thread-safe.</summary>
internal sealed class HostLinks : IDisposable
{
    private const int DefaultMtu = 1500;
    private readonly LinkClient _links = new();

    /// <summary>Determines whether the address is assigned to this host.</summary>
    public bool Has(IPAddress address) => _links.GetAddresses().Any(a => a.Address.Equals(address));

    public IReadOnlySet<string> GetNames() => _links.GetLinks().Select(static l => l.Name).ToHashSet(StringComparer.Ordinal);

    /// <summary>Gets the MTU of the link that has the given address.</summary>
    /// <returns>The MTU in bytes, or 1,500 if the address is loopback or not assigned to this host.</returns>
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
