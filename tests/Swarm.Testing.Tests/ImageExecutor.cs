// SPDX-License-Identifier: Apache-2.0
using System.Security.Cryptography;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Runtime;
using Swarm.Runtime.Internal;

namespace Swarm.Testing.Tests;

/// <summary>A container executor that stores images but runs no tasks.</summary>
internal sealed class ImageExecutor() : ExecutorBase(RuntimePlugins.Docker), INodeImages
{
    private readonly SortedSet<string> _names = new(StringComparer.Ordinal);

    public override INodeImages Images => this;

    /// <summary>The number of bytes after which the disk is full.</summary>
    public long FreeBytes { get; set; } = long.MaxValue;

    /// <summary>The ID of every image.</summary>
    public string ImageId { get; set; } = "sha256:1";

    /// <summary>The digest of the last complete archive.</summary>
    public string Digest { get; private set; } = "";

    /// <summary>Completes with the error that interrupted an archive transfer.</summary>
    public TaskCompletionSource<Exception> Interrupted { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public Task<IReadOnlyList<NodeImage>> ListAsync(
        string? name = null,
        bool withLayers = false,
        CancellationToken cancellationToken = default
    ) => Task.FromResult<IReadOnlyList<NodeImage>>([.. _names.Where(n => string.IsNullOrEmpty(name) || n == name).Select(Create)]);

    public async Task<IReadOnlyList<NodeImage>> LoadAsync(Stream archive, CancellationToken cancellationToken = default)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        byte[] buffer = new byte[10_000];
        long size = 0;
        try
        {
            while (await archive.ReadAsync(buffer, cancellationToken) is > 0 and var count)
            {
                size += count;
                if (size > FreeBytes)
                {
                    throw new SwarmException(SwarmErrorCode.ResourceExhausted, "no space left on device");
                }

                hash.AppendData(buffer, 0, count);
            }
        }
        catch (Exception e) when (e is not SwarmException)
        {
            Interrupted.TrySetResult(e);
            throw;
        }

        Digest = Convert.ToHexString(hash.GetHashAndReset());
        _names.Add("web:1.4");
        return [Create("web:1.4")];
    }

    public Task<IReadOnlyList<NodeImage>> PullAsync(string name, string registryAuth, CancellationToken cancellationToken = default) =>
        registryAuth.Length > 0
            ? Task.FromResult<IReadOnlyList<NodeImage>>([Create(name)])
            : throw new SwarmException(SwarmErrorCode.FailedPrecondition, "unauthorized");

    public Task<IReadOnlyList<NodeImage>> RemoveAsync(string name, bool force = false, CancellationToken cancellationToken = default) =>
        Task.FromResult<IReadOnlyList<NodeImage>>(_names.Remove(name) ? [Create(name)] : []);

    public override Task ReconcileAsync(IReadOnlyCollection<string> knownTaskIds, CancellationToken cancellationToken = default) =>
        Task.CompletedTask;

    protected override ITaskController CreateControllerCore(ClusterTask task, ITaskDependencies dependencies) =>
        throw new SwarmException(SwarmErrorCode.Unimplemented, "this executor runs no tasks");

    private NodeImage Create(string name) =>
        new()
        {
            Id = ImageId,
            Names = { name },
            Size = 1024,
        };
}
