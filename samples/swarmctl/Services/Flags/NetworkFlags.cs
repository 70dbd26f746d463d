// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using Swarm.Api;

namespace Swarm.Samples.Swarmctl;

/// <summary>Flags for a service's network attachments.</summary>
internal sealed class NetworkFlags
{
    private readonly Option<NetworkAttachmentConfig[]> _replace = Flag.Many(
        "--network",
        "Networks to attach to: NAME, or NAME,alias=ALIAS; host for the node's network; none for no network",
        "network",
        FlagText.ParseNetworks
    );

    private readonly Option<NetworkAttachmentConfig[]> _add = Flag.Many(
        "--network-add",
        "Add or update a network",
        "network",
        FlagText.ParseNetworks
    );

    private readonly Option<string[]> _remove = Flag.List("--network-rm", "Remove a network", "network");

    /// <summary>Gets the flags that <c>create</c> and <c>update</c> share.</summary>
    public IEnumerable<Option> All => [_replace];

    /// <summary>Gets the update-only flags that add or remove individual networks.</summary>
    public IEnumerable<Option> Edits => [_add, _remove];

    /// <summary>Resolves the networks being added or removed, because a stored service spec references networks only by ID.</summary>
    /// <param name="run">The command invocation.</param>
    /// <returns>The network IDs, keyed by the reference that the user typed.</returns>
    /// <exception cref="Swarm.Core.SwarmException">A network does not exist.</exception>
    public async Task<IReadOnlyDictionary<string, string>> ResolveAsync(Invocation run)
    {
        var ids = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (string name in (run.Get(_add) ?? []).Select(static n => n.Target).Concat(run.Get(_remove) ?? []))
        {
            ids[name] = (await run.Client.Networks.ResolveAsync(name, run.Cancellation)).Id;
        }

        return ids;
    }

    /// <summary>Applies the network flags to a task spec.</summary>
    /// <param name="result">The parsed command line.</param>
    /// <param name="ids">The result of <see cref="ResolveAsync"/>.</param>
    /// <exception cref="Swarm.Core.SwarmException">The service is not attached to a network that is being removed.</exception>
    public void Apply(ParseResult result, TaskSpec spec, IReadOnlyDictionary<string, string> ids)
    {
        if (result.IsSet(_replace))
        {
            SpecFlags.Replace(spec.Networks, result.GetValue(_replace)!.Select(static n => n.Clone()));
        }

        foreach (string name in result.GetValue(_remove) ?? [])
        {
            Cli.Require(Remove(spec, ids.GetValueOrDefault(name, name)), $"the service does not use network {name}");
        }

        foreach (NetworkAttachmentConfig added in result.GetValue(_add) ?? [])
        {
            string id = ids.GetValueOrDefault(added.Target, added.Target);
            Remove(spec, id);
            spec.Networks.Add(added.WithTarget(id));
        }
    }

    private static bool Remove(TaskSpec spec, string id)
    {
        NetworkAttachmentConfig? found = spec.Networks.FirstOrDefault(n => n.Target == id);
        return found is not null && spec.Networks.Remove(found);
    }
}
