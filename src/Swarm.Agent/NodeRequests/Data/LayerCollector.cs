// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Agent.Layers;
using Swarm.Agent.Tasks;
using Swarm.Api.Ext;

namespace Swarm.Agent.Requests;

/// <summary>Deletes the layers that the leader no longer wants, except those that it may want again. Runs only in the agent's mailbox.</summary>
internal sealed class LayerCollector(LayerStore store, TaskScope scope)
{
    private const int MaxListBytes = 16 << 20;

    private readonly Dictionary<DataCall, string[]> _uses = [];

    // For each collection in progress, the layers that it must keep, and those that it is deleting.
    private readonly List<HashSet<string>> _kept = [];
    private readonly List<HashSet<string>> _doomed = [];

    /// <summary>Protects layers until the call is released. Waits for those that are already being deleted.</summary>
    public Task KeepAsync(DataCall call, string[] ids)
    {
        _uses[call] = ids;
        _kept.ForEach(kept => kept.UnionWith(ids));
        return call.UntilAsync(scope, () => !_doomed.Exists(doomed => doomed.Overlaps(ids)));
    }

    public void Release(DataCall call) => _uses.Remove(call);

    public async Task<NodeDataResult> CollectAsync(DataCall call)
    {
        HashSet<string> kept = [.. _uses.Values.SelectMany(static ids => ids)];
        HashSet<string> doomed = [];
        _kept.Add(kept);
        _doomed.Add(doomed);
        try
        {
            SortedDictionary<string, long> files = await call.InvokeAsync(store.Disk.List);
            string[] ids = [.. files.Keys.Select(LayerNames.GetId).Distinct()];
            var listing = new NodeDataResult
            {
                LayerIds = { ids.Where(IsComplete) },
                PartialLayerIds = { ids.Where(id => !IsComplete(id) && files.ContainsKey(LayerNames.Partial(id))) },
            };
            await call.Channel.SendInputAsync(listing.ToByteArray(), call.Token);
            ReadOnlyMemory<byte> answer = await call.Channel.ReadInputAsync(MaxListBytes, call.Token);
            HashSet<string> unwanted = [.. NodeDataResult.Parser.ParseFrom(answer.Span).LayerIds];
            List<string> names = [.. files.Keys.Where(name => IsGarbage(name, LayerNames.GetId(name)))];
            doomed.UnionWith(names.Select(LayerNames.GetId));
            return await call.InvokeAsync(() =>
            {
                foreach (string name in names)
                {
                    store.Disk.Delete(name);
                    call.AddStep();
                }

                return new NodeDataResult { Size = store.Disk.List().Values.Sum() };
            });

            bool IsComplete(string id) => files.ContainsKey(LayerNames.Complete(id));

            bool IsGarbage(string name, string id) =>
                !kept.Contains(id)
                && (unwanted.Contains(id) || LayerNames.IsTemporary(name) || (LayerNames.IsIndex(name) && !IsComplete(id)));
        }
        finally
        {
            _kept.Remove(kept);
            _doomed.Remove(doomed);
            scope.Notify();
        }
    }
}
