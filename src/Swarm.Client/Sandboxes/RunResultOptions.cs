// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Client;

/// <summary>Where a run's output and files go.</summary>
public class RunResultOptions
{
    /// <summary>Gets or sets a stream that receives a copy of the standard output as it arrives. It is left open. Default: none.</summary>
    public Stream? StandardOutput { get; set; }

    /// <summary>Gets or sets a stream that receives a copy of the standard error as it arrives. It is left open. Default: none.</summary>
    public Stream? StandardError { get; set; }

    /// <summary>Gets or sets a receiver for messages about scheduling and image pulls. Default: none.</summary>
    public IProgress<string>? Progress { get; set; }

    /// <summary>
    /// Gets or sets a local directory for collected files. Each collected path is saved under its last segment. Default: null, which returns
    /// them in <see cref="RunResult.Files"/>.
    /// </summary>
    public string? OutputDirectory { get; set; }

    /// <summary>Gets or sets the limit for the total size of collected files, in bytes. Default: 64 MiB.</summary>
    /// <remarks>Collection may take 10 minutes plus one second per MiB of this limit, up to a day. Then the files are skipped.</remarks>
    public long MaxCollectedBytes { get; set; } = 64 << 20;
}
