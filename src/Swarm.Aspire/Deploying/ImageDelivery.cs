// SPDX-License-Identifier: Apache-2.0
using Aspire.Hosting.ApplicationModel;
using Aspire.Hosting.Pipelines;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Swarm.Api.Ext;
using Swarm.Aspire.Composing;
using Swarm.Client;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Aspire.Deploying;

/// <summary>
/// Distributes the application's built images to the nodes. Tags are derived from image content, so an unchanged image is not resent and
/// its tasks keep running. Not thread-safe.
/// </summary>
/// <param name="client">The cluster client.</param>
/// <param name="stack">The name of the stack.</param>
/// <param name="report">Reports progress to the user.</param>
internal sealed class ImageDelivery(SwarmClient client, string stack, IReportingStep report)
{
    // Keep earlier images for rollbacks.
    private const int KeptImages = 3;
    private const int TagLength = 12;
    private const int MaxAttempts = 5;
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(2);

    private readonly List<string> _delivered = [];

    /// <summary>Gets the directory for a resource's image archive, creating it if necessary.</summary>
    /// <returns>The path of a temporary directory private to this run.</returns>
    public static string GetDirectory(IServiceProvider services, IResource resource)
    {
        string directory = Path.Combine(services.GetRequiredService<IPipelineOutputService>().GetTempDirectory(resource), "image");
        return Directory.CreateDirectory(directory).FullName;
    }

    /// <summary>Sends an image to all nodes that do not have it.</summary>
    /// <param name="resource">The resource that needs the image.</param>
    /// <param name="directory">The directory containing the image archive, which is deleted afterward.</param>
    /// <param name="cancellationToken">Cancels the transfer.</param>
    /// <returns>The name of the image on the nodes.</returns>
    /// <exception cref="SwarmException">The image was not built, or no node received it.</exception>
    public async Task<string> DeliverAsync(IResource resource, string directory, CancellationToken cancellationToken)
    {
        string archive = Directory.EnumerateFiles(directory, "*.tar*").FirstOrDefault()
            ?? throw new SwarmException(SwarmErrorCode.FailedPrecondition, $"the image of {resource.Name} was not built");
        string repository = $"{ImageReference.LocalRegistry}/{stack}/{ApplicationServices.GetName(resource)}";
        try
        {
            for (int attempt = 1; ; attempt++)
            {
                try
                {
                    return await DeliverAsync(archive, repository, cancellationToken);
                }
                catch (SwarmException e) when (e.Code == SwarmErrorCode.Unavailable && attempt < MaxAttempts)
                {
                    // A transient failure, such as a leader change. The retry skips nodes that already have the image.
                    report.Log(
                        LogLevel.Information,
                        $"The image transfer for {resource.Name} was interrupted and is being retried: {e.Message}"
                    );
                    await Task.Delay(RetryDelay, TimeProvider.System, cancellationToken);
                }
            }
        }
        finally
        {
            File.Delete(archive);
        }
    }

    /// <summary>
    /// Prunes old versions of the delivered images from the nodes. Errors are ignored, because the next deployment retries.
    /// </summary>
    public async Task RemoveOldAsync(CancellationToken cancellationToken)
    {
        foreach (string delivered in _delivered)
        {
            try
            {
                await RemoveOldAsync(delivered, cancellationToken);
            }
            catch (SwarmException e)
            {
                // The services are already running the new images, so this only wastes disk space.
                report.Log(
                    LogLevel.Information,
                    $"The old images of {delivered} will remain on the nodes until the next deployment: {e.Message}"
                );
            }
        }
    }

    // Returns the name of the image on the nodes.
    private async Task<string> DeliverAsync(string archive, string repository, CancellationToken cancellationToken)
    {
        string name = $"{repository}:{(await ImageArchive.ComputeDigestAsync(archive, cancellationToken))[..TagLength]}";
        List<NodeImagesResult> missing = [];
        int nodes = 0;
        IReadOnlyList<Api.Objects.Node> all = await client.Nodes.ListAsync(cancellationToken: cancellationToken);
        HashSet<string> reserved = [.. all.Where(static node => node.IsReservedWorker()).Select(static node => node.Id)];
        await foreach (NodeImagesResult node in client.Images.ListAsync(name, cancellationToken: cancellationToken))
        {
            if (reserved.Contains(node.NodeId))
            {
                continue;
            }

            nodes++;
            if (node.Images.Count == 0)
            {
                missing.Add(node);
            }
        }

        int failed = 0;
        if (missing.Count > 0)
        {
            string renamed = Path.Combine(Path.GetDirectoryName(archive)!, "renamed.tar");
            await ImageArchive.RenameAsync(archive, renamed, name, cancellationToken);
            failed = await SendAsync(renamed, name, missing, cancellationToken);
            File.Delete(renamed);
        }

        _delivered.Add(name);
        return failed < nodes
            ? name
            : throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                nodes == 0 ? "no node in the cluster can run containers" : $"no node has received the image {name}"
            );
    }

    private async Task RemoveOldAsync(string delivered, CancellationToken cancellationToken)
    {
        string repository = delivered[..^(TagLength + 1)];
        await foreach (NodeImagesResult node in client.Images.ListAsync(repository, cancellationToken: cancellationToken))
        {
            IEnumerable<string> old = node
                .Images.OrderByDescending(static i => i.CreatedAt?.ToDateTimeOffset() ?? default)
                .SelectMany(static i => i.Names)
                .Where(n => n != delivered && n.StartsWith(repository + ":", StringComparison.Ordinal))
                .Skip(KeptImages - 1);
            foreach (string name in old)
            {
                await foreach (NodeImagesResult _ in client.Images.RemoveAsync(name, false, [node.NodeId], cancellationToken))
                {
                    // Ignore failures: a stopped container may still be using the image.
                }
            }
        }
    }

    // Returns the number of nodes that failed to receive the image.
    private async Task<int> SendAsync(string archive, string name, List<NodeImagesResult> nodes, CancellationToken cancellationToken)
    {
        int failed = 0;
        string[] ids = [.. nodes.Select(static n => n.NodeId)];
        report.Log(LogLevel.Information, $"Sending {name} to {ids.Length} {(ids.Length == 1 ? "node" : "nodes")}");
        await foreach (NodeImagesResult node in client.Images.LoadFileAsync(archive, ids, cancellationToken: cancellationToken))
        {
            if (node.Error.Length > 0)
            {
                failed++;
                report.Log(
                    LogLevel.Warning,
                    $"Node {node.NodeId} did not receive the image {name}, so it cannot run its tasks: {node.Error}"
                );
            }
        }

        return failed;
    }
}
