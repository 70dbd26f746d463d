// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.Client;

/// <summary>An image with the digest that a registry returned for it. Immutable.</summary>
/// <param name="Reference">
/// The digest-pinned reference, such as <c>nginx:alpine@sha256:…</c>, which ensures that all nodes pull the same content.
/// </param>
/// <param name="Platforms">The supported platforms, or an empty list if the registry does not report them.</param>
public sealed record ResolvedImage(string Reference, IReadOnlyList<Platform> Platforms)
{
    /// <summary>Sets a service's image and restricts its tasks to the platforms that the image supports.</summary>
    /// <param name="spec">The container service spec to modify.</param>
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
