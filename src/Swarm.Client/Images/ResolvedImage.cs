// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.Client;

/// <summary>An image with the digest that a registry returned for it. Immutable.</summary>
/// <param name="Reference">The image with its digest, for example <c>nginx:alpine@sha256:…</c>. All nodes pull the same content.</param>
/// <param name="Platforms">The platforms of the image. Empty if the registry does not list them.</param>
public sealed record ResolvedImage(string Reference, IReadOnlyList<Platform> Platforms)
{
    /// <summary>Sets the image of a service. Its tasks then run only on nodes with a platform of the image.</summary>
    /// <param name="spec">The spec of a service that runs containers. It is changed.</param>
    /// <exception cref="ArgumentException">The service does not run containers.</exception>
    public void ApplyTo(ServiceSpec spec)
    {
        ArgumentNullException.ThrowIfNull(spec);
        if (spec.Task?.Container is not { } container)
        {
            throw new ArgumentException("The service does not run containers.", nameof(spec));
        }

        container.Image = Reference;
        if (Platforms.Count > 0 || spec.Task.Placement is not null)
        {
            Placement placement = spec.Task.Placement ??= new Placement();
            placement.Platforms.Clear();
            placement.Platforms.AddRange(Platforms.Select(static platform => platform.Clone()));
        }
    }
}
