// SPDX-License-Identifier: Apache-2.0
using Aspire.Hosting;
using Aspire.Hosting.ApplicationModel;
using Aspire.Hosting.Publishing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;

namespace Swarm.Aspire.Tests.Support;

/// <summary>Writes small archives instead of real images, with the options that the application sets.</summary>
internal sealed class TestImages : IDisposable
{
    private readonly TestArchive _archives = new();

    /// <summary>Gets or sets the content of the next images.</summary>
    public string Program { get; set; } = "1";

    /// <summary>Gets the number of images that were built as archives.</summary>
    public int Built { get; private set; }

    /// <summary>Gets the names of the resources whose images were pushed to a registry.</summary>
    public List<string> Pushed { get; } = [];

    /// <summary>Creates the service that Aspire uses to build images.</summary>
    public IResourceContainerImageManager CreateBuilder(IServiceProvider services) => new Builder(this, services);

    public void Dispose() => _archives.Dispose();

    // Aspire disposes its services after each run.
    private sealed class Builder(TestImages images, IServiceProvider services) : IResourceContainerImageManager
    {
        public async Task BuildImageAsync(IResource resource, CancellationToken cancellationToken = default)
        {
            var execution = services.GetRequiredService<DistributedApplicationExecutionContext>();
            var options = new ContainerBuildOptionsCallbackContext(resource, services, NullLogger.Instance, cancellationToken, execution);
            foreach (var annotation in resource.Annotations.OfType<ContainerBuildOptionsCallbackAnnotation>())
            {
                await annotation.Callback(options);
            }

            if (options.Destination != ContainerImageDestination.Archive)
            {
                // The image goes to a registry.
                return;
            }

            // Two builds of the same program differ only in their timestamps.
            string archive = images._archives.Write("image.tar", images.Program, DateTimeOffset.UnixEpoch.AddDays(++images.Built));
            File.Copy(archive, options.OutputPath + resource.Name + ".tar.gz", overwrite: true);
        }

        public async Task BuildImagesAsync(IEnumerable<IResource> resources, CancellationToken cancellationToken = default)
        {
            foreach (IResource resource in resources)
            {
                await BuildImageAsync(resource, cancellationToken);
            }
        }

        public Task PushImageAsync(IResource resource, CancellationToken cancellationToken)
        {
            images.Pushed.Add(resource.Name);
            return Task.CompletedTask;
        }
    }
}
