// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Client;

namespace Swarm.Compose;

/// <summary>Options for deploying a stack.</summary>
public sealed class StackDeployOptions
{
    /// <summary>
    /// Gets or sets whether to remove services, networks, secrets and configs that are no longer in the stack. Local volumes are kept.
    /// Default: false.
    /// </summary>
    public bool Prune { get; set; }

    /// <summary>
    /// Gets or sets whether a service may start writing to the local volume of a service that was dropped from the stack but not pruned.
    /// Default: false, because renaming a database service would leave two instances corrupting the same files.
    /// </summary>
    public bool AllowTwoWriters { get; set; }

    /// <summary>
    /// Gets or sets the resolver that pins images to registry digests, so that all nodes run the same image. Default: null, which lets each
    /// node pull whatever the tag currently points to.
    /// </summary>
    public ImageResolver? Images { get; set; }

    /// <summary>
    /// Gets or sets whether <see cref="Images"/> also resolves unchanged image references, so that a new image pushed to the same tag
    /// updates the service. Default: true.
    /// </summary>
    public bool ResolveUnchangedImages { get; set; } = true;

    /// <summary>
    /// Gets or sets whether to send <c>docker login</c> credentials to the nodes so that they can pull private images. Default: false.
    /// </summary>
    public bool WithRegistryCredentials { get; set; }

    /// <summary>
    /// Gets the stack-prefixed names of secrets that are created if missing but never updated. Use this for generated values that running
    /// services already rely on. Default: none.
    /// </summary>
    /// <remarks>For use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public ISet<string> PreservedSecrets { get; } = new HashSet<string>(StringComparer.Ordinal);

    /// <summary>Gets or sets a progress reporter that receives each change. <c>Report</c> is called synchronously. Default: none.</summary>
    public IProgress<StackChange>? Progress { get; set; }
}
