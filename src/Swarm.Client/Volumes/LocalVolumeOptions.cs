// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Client;

/// <summary>Options for a call that copies a local volume.</summary>
public sealed class LocalVolumeOptions
{
    /// <summary>
    /// Gets or sets the name or ID of the volume's node. It is needed only if several nodes have a volume with that name, or to choose
    /// where a new volume is created.
    /// </summary>
    public string? Node { get; set; }

    /// <summary>
    /// Gets or sets the folder in an imported archive whose content becomes the volume's, such as <c>var/lib/mysql</c>. The rest of the
    /// archive is left out. By default, all of it is imported, unless its only folder is the path at which the volume is mounted.
    /// Use <c>.</c> to import that as it is.
    /// </summary>
    public string? ArchiveFolder { get; set; }

    /// <summary>Gets or sets whether an import accepts an archive without files, and so empties the volume. Default: false.</summary>
    public bool AllowEmpty { get; set; }

    /// <inheritdoc cref="RestoreOptions.SkipUndo"/>
    public bool SkipUndo { get; set; }

    /// <summary>Gets or sets the receiver of progress reports, which arrive a few times a second.</summary>
    public IProgress<DataProgress>? Progress { get; set; }
}
