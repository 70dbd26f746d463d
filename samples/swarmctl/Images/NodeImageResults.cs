// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;

namespace Swarm.Samples.Swarmctl;

/// <summary>Selects nodes for a command, and prints the errors of single nodes. The other nodes continue.</summary>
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

    /// <summary>Gets the ids of the selected nodes. Empty for all nodes that run containers.</summary>
    public IReadOnlyList<string> Ids { get; }

    /// <summary>Gets whether a node had an error.</summary>
    public bool HasFailed => _failed.Count > 0;

    /// <summary>Finds the selected nodes.</summary>
    /// <param name="run">The run of the command.</param>
    /// <param name="nodes">The names or ids of the nodes. Empty for all nodes that run containers.</param>
    /// <returns>The results, without a result so far.</returns>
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
    /// <param name="nodeId">Its id.</param>
    public string GetName(string nodeId) => _names.Node(nodeId);

    /// <summary>Reads results and prints the errors.</summary>
    /// <param name="results">The results of the nodes.</param>
    /// <returns>The results of the nodes without errors.</returns>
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

        return !isEmpty ? succeeded : throw new SwarmException(SwarmErrorCode.FailedPrecondition, "no node of the cluster runs containers");
    }

    /// <summary>Ends the command with an error if a node had one.</summary>
    /// <exception cref="SwarmException">A node had an error.</exception>
    public void ThrowIfFailed()
    {
        if (HasFailed)
        {
            string nodes = string.Join(',', _failed);
            throw new SwarmException(
                SwarmErrorCode.Aborted,
                $"{Human.Count(_failed.Count, "node")} failed, see above. Solve the problem, then repeat the command with --node {nodes}"
            );
        }
    }
}
