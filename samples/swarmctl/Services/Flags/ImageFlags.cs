// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using Swarm.Api;
using Swarm.Client;
using Swarm.Core;

namespace Swarm.Samples.Swarmctl;

/// <summary>Flags that control image registry access.</summary>
internal sealed class ImageFlags
{
    private readonly Option<bool> _withAuth = new("--with-registry-auth")
    {
        Description = "Send your 'docker login' credentials to the nodes so that they can pull the image",
    };

    private readonly Option<bool> _noResolve = new("--no-resolve-image")
    {
        Description = "Do not query the registry to resolve the image digest. Each node pulls whatever the tag points to",
    };

    /// <summary>Gets the flags that <c>create</c> and <c>update</c> share.</summary>
    public IEnumerable<Option> All => [_withAuth, _noResolve];

    /// <summary>
    /// Determines whether a command might contact a registry. Other commands can skip loading the system root certificates, which would
    /// dominate their run time.
    /// </summary>
    /// <param name="words">The command-line arguments.</param>
    /// <returns>False if the command never contacts a registry.</returns>
    public static bool NeedRegistry(IReadOnlyCollection<string> words) =>
        words.Any(static w => w.StartsWith("--image", StringComparison.Ordinal))
        || (words.Contains("stack") && words.Any(static w => w is "deploy" or "up"))
        || (words.Contains("service") && words.Contains("create") && !words.Any(static w => w is "process" or "--runtime=process"));

    /// <summary>Resolves an image's digest and reads the registry credentials.</summary>
    /// <param name="run">The command invocation.</param>
    /// <param name="image">The image, or null or empty if the service doesn't run containers.</param>
    /// <param name="isNew">Whether the user specified this image. An unchanged image keeps its digest.</param>
    /// <returns>An action that applies the results to a spec. It can be called more than once.</returns>
    public async Task<Action<ServiceSpec>> PrepareAsync(Invocation run, string? image, bool isNew)
    {
        Cli.Require(image is { Length: > 0 } || !run.Get(_withAuth), "--with-registry-auth works only for containers");
        if (image is not { Length: > 0 })
        {
            return static _ => { };
        }

        RegistryCredentials? credentials = run.Get(_withAuth)
            ? await DockerCredentials.FindAsync(image, cancellationToken: run.Cancellation)
            : null;
        ResolvedImage? resolved = isNew && !run.Get(_noResolve) ? await ResolveAsync(run, image, credentials) : null;
        return spec =>
        {
            if (credentials is not null)
            {
                new ServiceBuilder(spec).Container(container => container.Registry(credentials));
            }

            if (resolved is not null)
            {
                resolved.ApplyTo(spec);
            }
            else if (isNew)
            {
                spec.Task.Placement?.Platforms.Clear();
            }
        };
    }

    // As in Docker, an unreachable registry is only a warning: the nodes may be able to reach it, or may already have the image.
    private static async Task<ResolvedImage?> ResolveAsync(Invocation run, string image, RegistryCredentials? credentials)
    {
        if (run.Cli.Images is not { } resolver)
        {
            return null;
        }

        try
        {
            return await resolver.ResolveAsync(image, credentials, run.Cancellation);
        }
        catch (SwarmException e) when (e.Code != SwarmErrorCode.InvalidArgument)
        {
            await run.Cli.Error.WriteLineAsync(
                $"Warning: {e.Message}. Each node will pull {image} independently, so nodes may run different versions."
            );
            return null;
        }
    }
}
