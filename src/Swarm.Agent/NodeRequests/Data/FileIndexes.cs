// SPDX-License-Identifier: Apache-2.0
using Swarm.Agent.Layers;
using Swarm.Api.Ext;
using Swarm.Core;

namespace Swarm.Agent.Requests;

/// <summary>
/// Keeps the executor's latest index of each file set, encrypted with the key of the layer that it corresponds to. Losing one only makes the
/// next capture a full one.
/// </summary>
internal sealed class FileIndexes(LayerStore store)
{
    // Enough for about ten million files.
    private const long MaxBytes = 1L << 30;

    private readonly Lock _gate = new();

    // The stored indexes by the end of their names, so that a capture doesn't list all of the node's layers.
    private Dictionary<string, List<string>>? _names;

    private Dictionary<string, List<string>> Names =>
        _names ??= store
            .Disk.List()
            .Keys.Where(LayerNames.IsIndex)
            .GroupBy(static name => name[LayerNames.GetId(name).Length..])
            .ToDictionary(static group => group.Key, static group => group.ToList());

    /// <summary>Opens the index that a capture may build on, if there is one.</summary>
    public async Task<ContentSource?> FindAsync(DataCall call, string set, CaptureFiles capture)
    {
        if (capture.Since is not { } since || !await call.InvokeAsync(() => IsUsable(call, set, since, capture.BaseIds)))
        {
            return null;
        }

        return new ContentSource(call, await call.OpenAsync(() => Open(set, since)), countsAsProgress: false);
    }

    public async Task<ContentSink> CreateAsync(DataCall call, string set, Layer layer, long maxBytes)
    {
        LayerWriter writer = await call.OpenAsync(() => new LayerWriter(store.Disk, LayerNames.Index(layer.Id, set), layer.Key));
        return new ContentSink(call, writer, Math.Min(LayerStore.ToLimit(maxBytes), MaxBytes), isIndex: true);
    }

    /// <summary>Makes what was written to <see cref="CreateAsync"/> the set's only index.</summary>
    public async Task CommitAsync(DataCall call, string set, Layer layer, ContentSink index)
    {
        await call.InvokeAsync(() => Replace(set, [LayerNames.Index(layer.Id, set)]));
        await index.CommitAsync();
    }

    /// <summary>Deletes a set's indexes. The call blocks.</summary>
    public bool Delete(string set) => Replace(set, []);

    private bool Replace(string set, List<string> names)
    {
        string suffix = LayerNames.IndexSuffix(set);
        lock (_gate)
        {
            Names.GetValueOrDefault(suffix)?.ForEach(store.Disk.Delete);
            Names.Remove(suffix);
            return names.Count == 0 || Names.TryAdd(suffix, names);
        }
    }

    private LayerReader Open(string set, Layer layer) =>
        new(store.Disk, LayerNames.Index(layer.Id, set), layer.Key, MaxBytes, static () =>
            new SwarmException(SwarmErrorCode.Aborted, "the node's list of the files is damaged. Try again")
        );

    private bool IsUsable(DataCall call, string set, Layer since, IEnumerable<string> baseIds)
    {
        try
        {
            using LayerReader reader = Open(set, since);
            while (!reader.IsAtEnd)
            {
                reader.ReadCompressed();
                call.AddStep();
            }

            return baseIds.Append(since.Id).All(store.Has);
        }
        catch (SwarmException)
        {
            return false;
        }
    }
}
