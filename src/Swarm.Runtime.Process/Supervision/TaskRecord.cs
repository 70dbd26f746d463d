// SPDX-License-Identifier: Apache-2.0
using System.Text.Json;
using System.Text.Json.Serialization;

namespace Swarm.Runtime.Process;

/// <summary>The record of a task on disk. The executor uses it to find the processes of the task and to verify their identity.</summary>
internal sealed record TaskRecord
{
    /// <summary>The format version of this record. Records with another version cannot be read.</summary>
    public const int CurrentFormat = 1;

    public int Format { get; init; } = CurrentFormat;

    public required string TaskId { get; init; }

    public required int StopSignal { get; init; }

    public required TimeSpan StopGrace { get; init; }

    /// <summary>The directory of the secrets and configs.</summary>
    public required string DependencyDirectory { get; init; }

    /// <summary>The user from <see cref="ServiceUsers"/>. Null if the task has another user.</summary>
    public ServiceUser? ServiceUser { get; init; }

    /// <summary>The cgroup of the task. Null for none.</summary>
    public string? Cgroup { get; init; }

    /// <summary>The id of the boot during which the supervisor was started. Null if it was not started.</summary>
    public string? BootId { get; init; }

    public int SupervisorPid { get; init; }

    public ulong SupervisorStartTime { get; init; }

    /// <summary>Gets the user of the task's service. Null if the task has another user.</summary>
    public UserAccount? FindServiceUser(TaskDirectory directory) =>
        ServiceUser is null ? null : UserAccount.OfService(ServiceUser.Id, directory);

    /// <summary>Reads a record. Returns null if there is none.</summary>
    /// <exception cref="IOException">The record cannot be read.</exception>
    /// <exception cref="InvalidDataException">The record is damaged or has an unknown format.</exception>
    public static TaskRecord? Load(string path)
    {
        try
        {
            TaskRecord? record = JsonSerializer.Deserialize(File.ReadAllBytes(path), TaskRecordJson.Default.TaskRecord);
            return record is { Format: CurrentFormat }
                ? record
                : throw new InvalidDataException($"{path} has a format that this version does not support");
        }
        catch (Exception e) when (e is FileNotFoundException or DirectoryNotFoundException)
        {
            return null;
        }
        catch (JsonException e)
        {
            throw new InvalidDataException($"{path} is damaged: {e.Message}", e);
        }
    }

    /// <summary>Writes the record atomically.</summary>
    public void Save(string path)
    {
        string temporary = path + ".tmp";
        using (
            var file = new FileStream(
                temporary,
                new FileStreamOptions
                {
                    Mode = FileMode.Create,
                    Access = FileAccess.Write,
                    UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite,
                }
            )
        )
        {
            JsonSerializer.Serialize(file, this, TaskRecordJson.Default.TaskRecord);
            file.Flush(flushToDisk: true);
        }

        File.Move(temporary, path, overwrite: true);
    }
}

/// <summary>Serializes records without reflection.</summary>
[JsonSourceGenerationOptions(WriteIndented = true, PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
[JsonSerializable(typeof(TaskRecord))]
internal sealed partial class TaskRecordJson : JsonSerializerContext;
