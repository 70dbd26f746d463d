// SPDX-License-Identifier: Apache-2.0
using System.Text;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Runtime.Internal;

namespace Swarm.Testing;

/// <summary>What snapshots need from a fake engine. An image's archive holds only its ID. Thread-safe.</summary>
internal sealed class FakeNodeData(FakeContainerEngine engine, IEnumerable<FakeImage> images) : INodeData
{
    public IFileSet GetVolume(string name, string identity) => new FakeVolumeFiles(engine, name, identity);

    public async Task<string> CreateVolumeAsync(
        string name,
        string creator,
        IReadOnlyDictionary<string, string> labels,
        CancellationToken cancellationToken
    )
    {
        await engine.DelayAsync(cancellationToken);
        string identity = engine.Volumes.Create(name, creator, labels);
        await engine.DelayAsync(cancellationToken);
        return identity == Core.Internal.EngineVolumes.IdentityFromLabel(creator)
            ? identity
            : throw new SwarmException(SwarmErrorCode.AlreadyExists, $"the node already has another volume named {name}");
    }

    public async Task<long> MeasureRoomAsync(CancellationToken cancellationToken)
    {
        await engine.DelayAsync(cancellationToken);
        return engine.IsDiskFull ? -1 : long.MaxValue;
    }

    public async Task<ImageSource?> FindImageAsync(ImageSource image, string registryAuth, CancellationToken cancellationToken)
    {
        await engine.DelayAsync(cancellationToken);
        FakeImage? found = image.Fingerprint.Length > 0 ? Find(image.Fingerprint) : images.LastOrDefault(i => i.Matches(image.LocalId));
        if (found is null || (!engine.HasImage(found) && (found.IsLocal || image.Reference.Length == 0)))
        {
            return null;
        }

        engine.AddImage(found);
        return found.Source;
    }

    public async Task SaveImageAsync(ImageSource image, Stream archive, CancellationToken cancellationToken)
    {
        await engine.DelayAsync(cancellationToken);
        if (Find(image.Fingerprint) is not { } found || !engine.HasImage(found))
        {
            throw new SwarmException(SwarmErrorCode.NotFound, $"the node does not have the image {image.LocalId}");
        }

        await archive.WriteAsync(Encoding.UTF8.GetBytes(found.Id), cancellationToken);
    }

    /// <summary>Loads what <see cref="SaveImageAsync"/> wrote. Returns null for any other archive.</summary>
    public async Task<NodeImage?> LoadAsync(Stream archive, CancellationToken cancellationToken)
    {
        byte[] start = new byte[128];
        int count = await archive.ReadAsync(start, cancellationToken);
        if (Find(Encoding.UTF8.GetString(start, 0, count)) is not { } found)
        {
            return null;
        }

        await engine.DelayAsync(cancellationToken);
        engine.RequireRoom("load the image");
        engine.AddImage(found);
        return new NodeImage { Id = found.Id };
    }

    private FakeImage? Find(string id) => images.LastOrDefault(image => image.Id == id);
}
