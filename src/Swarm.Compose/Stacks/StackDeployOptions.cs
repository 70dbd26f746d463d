// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Client;

namespace Swarm.Compose;

/// <summary>Options for deploying a stack.</summary>
public sealed class StackDeployOptions
{
    /// <summary>
    /// Gets or sets whether services, networks, secrets and configs that the stack no longer contains are removed. Volumes on the nodes stay.
    /// Default: false.
    /// </summary>
    public bool Prune { get; set; }

    /// <summary>
    /// Gets or sets whether a service may begin to write to the local volume of a service that the stack no longer contains, and that is not
    /// pruned. Default: false, because a renamed database would damage its files.
    /// </summary>
    public bool AllowTwoWriters { get; set; }

    /// <summary>
    /// Gets or sets the resolver that asks registries for the digests of images, so that all nodes run the same image. Default: null, which
    /// means that each node pulls the current image of the tag.
    /// </summary>
    public ImageResolver? Images { get; set; }

    /// <summary>
    /// Gets or sets whether <see cref="Images"/> is also used if the file has the same image as before. Then a new image with the same tag
    /// updates the service. Default: true.
    /// </summary>
    public bool ResolveUnchangedImages { get; set; } = true;

    /// <summary>Gets or sets whether the nodes receive the credentials of <c>docker login</c>, to pull private images. Default: false.</summary>
    public bool WithRegistryCredentials { get; set; }

    /// <summary>
    /// Gets the names of secrets that are created, but never changed. Use this for generated values, which the programs of the stack already
    /// know. The names start with the name of the stack. Default: none.
    /// </summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public ISet<string> KeptSecrets { get; } = new HashSet<string>(StringComparer.Ordinal);

    /// <summary>
    /// Gets or sets the receiver of each change. The deployment continues when <c>Report</c> returns. Default: none.
    /// </summary>
    public IProgress<StackChange>? Progress { get; set; }
}
