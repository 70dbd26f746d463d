// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Security.Cryptography;
using System.Text;

namespace Swarm.Unix.Internal;

/// <summary>
/// Keeps an application from starting on the wrong state: another application's or environment's directory, the one that an unmounted
/// volume leaves behind, or a new one under another working directory or name. This class is thread-safe.
/// </summary>
/// <param name="configured">The path of the state directory, which can be relative.</param>
/// <param name="owner">The application and its environment from <see cref="GetOwner"/>, or null if they are unknown.</param>
/// <param name="previousOwner">The owner from which the directory may be taken over, if any.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class StateDirectoryGuard(string configured, string? owner, string? previousOwner = null)
{
    private const string OwnerFile = "owner";
    private const string IgnoreFile = ".gitignore";

    private readonly string _directory = Path.GetFullPath(configured);

    /// <summary>Gets the names of the files that <see cref="Claim"/> adds to the directory.</summary>
    public static IReadOnlyList<string> FileNames { get; } = [OwnerFile, IgnoreFile];

    /// <summary>Gets the folder that remembers where each directory was. It has to be elsewhere, to be there when the directory is not.</summary>
    internal string Records { get; init; } = ApplicationFolders.GetDefault("locations");

    internal MountTable Mounts { get; init; } = MountTable.Read();

    /// <summary>Gets whether to follow a relative path. Developers and tests change the working directory to get separate state.</summary>
    internal bool RecordsWorkingDirectory { get; init; } = !Path.IsPathRooted(configured) && !ApplicationFolders.IsDevelopmentBuild;

    /// <summary>Gets the file that holds the published application, or null in a development build, whose state is disposable.</summary>
    internal string? Program { get; init; } = ApplicationFolders.IsDevelopmentBuild ? null : ApplicationFolders.GetProgram();

    // A default directory is beside the records, in a folder that is named after the application.
    private bool IsNamedAfterProgram => Program is not null && Path.GetDirectoryName(_directory) == Path.GetDirectoryName(Records);

    private string ProgramRecordName => $"program-{Hash($"{Path.GetDirectoryName(Program)} {Path.GetFileName(_directory)}")}";

    private string VolumeRecord => Path.Combine(Records, $"volume-{Hash(_directory)}");

    private string PathRecord => Path.Combine(Records, $"path-{Hash($"{owner} {configured}")}");

    /// <summary>Formats the name under which an application owns its directories.</summary>
    public static string GetOwner(string application, string environment) => $"{application} ({environment})";

    /// <summary>
    /// Gets the default directory for an application. A developer switches environments all the time, so in a development build, each
    /// environment after the first gets its own directory.
    /// </summary>
    public static string GetDefault(string name, string application, string environment)
    {
        string shared = ApplicationFolders.GetDefault(name);
        if (shared.Length == 0 || !ApplicationFolders.IsDevelopmentBuild)
        {
            return shared;
        }

        string separate = $"{shared}-{Uri.EscapeDataString(environment.ToLowerInvariant())}";
        return Directory.Exists(separate) || FindOtherOwner(shared, GetOwner(application, environment)) is not null ? separate : shared;
    }

    /// <summary>Returns why the directory must not be opened, or null if it may be.</summary>
    /// <param name="setting">The name of the setting that selects the directory.</param>
    /// <param name="ownerSetting">The name of the setting for the previous owner.</param>
    public string? FindProblem(string setting, string ownerSetting)
    {
        string? other = owner is null ? null : FindOtherOwner(_directory, owner);
        if (other is not null && !other.Equals(previousOwner, StringComparison.OrdinalIgnoreCase))
        {
            return $"{_directory} holds the state of {other}, but this is {owner}. Set a different {setting}. "
                + $"To take the state over, for example after a rename, set {ownerSetting} to '{other}'.";
        }

        if (IsNamedAfterProgram && !Directory.Exists(_directory) && FindAbandoned() is { } abandoned)
        {
            string takeover = FindOtherOwner(abandoned, owner ?? "") is { } former ? $", and {ownerSetting} to '{former}'" : "";
            return $"this application would start empty in {_directory}, but the one that it replaced in {Path.GetDirectoryName(Program)} "
                + $"left its state in {abandoned}. If it was renamed, set {setting} to {abandoned}{takeover}. "
                + $"To start empty, set it to a new directory, such as {_directory}-new.";
        }

        string volume = Records.Length > 0 ? ReadText(VolumeRecord) : "";
        if (volume.StartsWith('/') && Mounts.Find(_directory) is { } mount && mount.MountPoint.Length < volume.Length)
        {
            return $"{_directory} was on the volume {volume} at the last start, but that volume is not mounted. Mount it. "
                + $"To start without it, set a different {setting}, or delete {VolumeRecord}.";
        }

        string previous = RecordsWorkingDirectory && Records.Length > 0 ? ReadText(PathRecord) : "";
        if (Directory.Exists(previous) && !Directory.Exists(_directory))
        {
            return $"the relative path {configured} meant {previous} at the last start, but from this working directory, it means "
                + $"{_directory}, which does not exist. Set an absolute {setting}, or create that directory to start empty.";
        }

        return null;
    }

    /// <summary>Records the owner and the location of an existing directory, and hides it from Git. The caller must hold its lock.</summary>
    public void Claim()
    {
        if (owner is not null)
        {
            WriteText(Path.Combine(_directory, OwnerFile), $"{owner}\n{Hash(owner)}");
        }

        // In a repository's root, this would hide the sources too.
        string ignore = Path.Combine(_directory, IgnoreFile);
        if (!File.Exists(ignore) && !Path.Exists(Path.Combine(_directory, ".git")))
        {
            WriteText(ignore, "*");
        }

        if (RecordsWorkingDirectory && Records.Length > 0)
        {
            WriteText(PathRecord, _directory);
        }

        if (IsNamedAfterProgram)
        {
            WriteText(Path.Combine(Records, ProgramRecordName), Program!);
        }

        // A record is useless on the volume itself, and the system's own file systems don't go missing.
        if (Records.Length > 0 && Mounts.Find(_directory) is { MountPoint: not "/" } mount)
        {
            if (mount != Mounts.Find(Records) && mount != Mounts.Find(Path.GetTempPath()))
            {
                WriteText(VolumeRecord, mount.MountPoint);
            }
        }
    }

    // Two programs can share a folder, so one was renamed only if its file is gone.
    private string? FindAbandoned()
    {
        string? data = Path.GetDirectoryName(Path.GetDirectoryName(Records));
        string[] applications = Directory.Exists(data) ? Directory.GetDirectories(data, "*", new EnumerationOptions()) : [];
        return (
            from application in applications.Order(StringComparer.Ordinal)
            let program = ReadText(Path.Combine(application, Path.GetFileName(Records), ProgramRecordName))
            let state = Path.Combine(application, Path.GetFileName(_directory))
            where program.Length > 0 && !File.Exists(program) && Directory.Exists(state)
            select state
        ).FirstOrDefault();
    }

    private static string? FindOtherOwner(string path, string name)
    {
        // A corrupt file must not lock the owner out.
        if (ReadText(Path.Combine(path, OwnerFile)).Split('\n') is not [var stored, var checksum] || checksum != Hash(stored))
        {
            return null;
        }

        return stored.Equals(name, StringComparison.OrdinalIgnoreCase) ? null : stored;
    }

    private static string Hash(string text) => Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(text)), 0, 8);

    private static string ReadText(string path)
    {
        try
        {
            return File.Exists(path) ? File.ReadAllText(path).Trim() : "";
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return "";
        }
    }

    private static void WriteText(string path, string text)
    {
        try
        {
            if (ReadText(path) != text)
            {
                Directory.CreateDirectory(Path.GetDirectoryName(path)!);
                File.WriteAllText(path, text + "\n");
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // A full disk or a read-only home directory must not keep existing state from opening. The next start tries again.
        }
    }
}
