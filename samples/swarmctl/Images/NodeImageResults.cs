// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;

namespace Swarm.Samples.Swarmctl;

/// <summary>Selects the nodes for an image command, and reports per-node errors without interrupting the other nodes.</summary>
internal sealed class NodeImageResults
{
    private readonly Invocation _run;
    private readonly Names _names;
    private readonly SortedSet<string> _failed = new(StringComparer.Ordinal);

    private NodeImageResults(Invocation run, Names names, IReadOnlyList<string> ids)
    {
        _run = run;
        _names = names;
        Ids = ids;
    }

    /// <summary>Gets the IDs of the selected nodes. An empty list selects every node that runs containers.</summary>
    public IReadOnlyList<string> Ids { get; }

    /// <summary>Gets whether any node reported an error.</summary>
    public bool HasFailed => _failed.Count > 0;

    /// <summary>Resolves the selected nodes.</summary>
    /// <param name="run">The command invocation.</param>
    /// <param name="nodes">Node names or IDs, or an empty list for every node that runs containers.</param>
    /// <returns>An instance that is ready to collect results.</returns>
    /// <exception cref="SwarmException">A node does not exist.</exception>
    public static async Task<NodeImageResults> StartAsync(Invocation run, IEnumerable<string> nodes)
    {
        var ids = new List<string>();
        foreach (string node in nodes)
        {
            Node found = await run.Client.Nodes.ResolveAsync(node, run.Cancellation);
            ids.Add(found.Id);
        }

        return new NodeImageResults(run, await run.ReadNamesAsync(), ids);
    }

    /// <summary>Gets the name of a node.</summary>
    /// <param name="nodeId">The node ID.</param>
    public string GetName(string nodeId) => _names.Node(nodeId);

    /// <summary>Collects per-node results and prints any errors.</summary>
    /// <param name="results">The per-node results.</param>
    /// <returns>The successful results.</returns>
    /// <exception cref="SwarmException">The call failed, or the cluster has no node that runs containers.</exception>
    public async Task<IReadOnlyList<NodeImagesResult>> ReadAsync(IAsyncEnumerable<NodeImagesResult> results)
    {
        var succeeded = new List<NodeImagesResult>();
        bool isEmpty = true;
        await foreach (NodeImagesResult result in results)
        {
            isEmpty = false;
            if (result.Error.Length == 0)
            {
                succeeded.Add(result);
                continue;
            }

            string name = _names.Node(result.NodeId);
            _failed.Add(name);
            await _run.Cli.Error.WriteLineAsync($"{name}: {result.Error}");
        }

        return !isEmpty ? succeeded : throw new SwarmException(SwarmErrorCode.FailedPrecondition, "no node in the cluster runs containers");
    }

    /// <summary>Fails the command if any node reported an error.</summary>
    /// <exception cref="SwarmException">At least one node reported an error.</exception>
    public void ThrowIfFailed()
    {
        if (HasFailed)
        {
            string nodes = string.Join(',', _failed);
            throw new SwarmException(
                SwarmErrorCode.Aborted,
                $"{Human.Count(_failed.Count, "node")} failed, see above. Fix the problem, then rerun the command with --node {nodes}"
            );
        }
    }
}
