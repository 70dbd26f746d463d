// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using Swarm.Runtime.Docker.Containers;
using Swarm.Runtime.Internal;

namespace Swarm.Runtime.Docker.Secrets;

/// <summary>Plans a task's secret and config files.</summary>
internal static class DependencyPlanner
{
    private const string ContainerSecretsPath = "/run/secrets/";
    private const string ContainerConfigsPath = "/";

    /// <summary>Where files go that can't be put directly at their target. Every container has its own tmpfs at /dev.</summary>
    public const string LinkedSecretsPath = "/dev/secrets/";

    /// <summary>Gets the files in spec order, secrets first.</summary>
    /// <exception cref="TaskControllerException">Fatal: a target is not a valid file name. Temporary: a
    /// secret or config has not arrived on this node.</exception>
    public static IReadOnlyList<DependencyFile> Plan(ClusterTask task, ContainerSpec spec, ContainerPlanContext context)
    {
        List<DependencyFile> files = [];
        var dependencies = new TemplatedDependencies(context.Dependencies, task, spec.Env, context.Node);
        foreach (SecretReference reference in spec.Secrets)
        {
            string what = $"secret {reference.SecretName}";
            FileTarget target = reference.File ?? throw new TaskControllerException($"{what} has no target file");
            Secret secret = dependencies.GetSecret(reference.SecretId) ?? throw Missing(what, reference.SecretId);
            files.Add(File(context, task, files.Count, what, target, ContainerSecretsPath, secret.Spec.Data));
        }

        // Configs that the runtime consumes directly, such as credential specs, need no file.
        foreach (ConfigReference reference in spec.Configs.Where(static r => r.TargetCase != ConfigReference.TargetOneofCase.Runtime))
        {
            string what = $"config {reference.ConfigName}";
            FileTarget target = reference.File ?? throw new TaskControllerException($"{what} has no target file");
            Config config = dependencies.GetConfig(reference.ConfigId) ?? throw Missing(what, reference.ConfigId);
            files.Add(File(context, task, files.Count, what, target, ContainerConfigsPath, config.Spec.Data));
        }

        return files;
    }

    /// <summary>Gets the files' paths in the container, without needing their data.</summary>
    public static IEnumerable<string> GetTargets(ContainerSpec spec) =>
        [
            .. spec
                .Secrets.Where(static s => s.File is not null)
                .Select(static s => ResolveContainerPath(s.File.Name, ContainerSecretsPath, s.SecretName)),
            .. spec
                .Configs.Where(static c => c.File is not null)
                .Select(static c => ResolveContainerPath(c.File.Name, ContainerConfigsPath, c.ConfigName)),
        ];

    /// <summary>Gets the directory for a task's files.</summary>
    /// <exception cref="TaskControllerException">The task ID is not a valid directory name.</exception>
    public static string DirectoryOf(string root, string taskId) =>
        IsName(taskId) ? Path.Combine(root, taskId) : throw new TaskControllerException($"'{taskId}' is not a valid ID");

    /// <summary>Checks whether an ID is safe to use as a directory name.</summary>
    public static bool IsName(string id) => id.Length > 0 && id.All(static c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_');

    private static DependencyFile File(
        ContainerPlanContext context,
        ClusterTask task,
        int index,
        string what,
        FileTarget target,
        string inside,
        ByteString data
    )
    {
        string? directory = context.SecretsDirectory is { } root ? DirectoryOf(root, task.Id) : null;
        string name = index.ToString(CultureInfo.InvariantCulture);
        string path = ResolveContainerPath(target.Name, inside, what);
        bool isWithSecrets = path.StartsWith(ContainerSecretsPath, StringComparison.Ordinal);
        bool isInMemory = directory is null && TaskSettings.IsStandalone(task) && (isWithSecrets || inside == ContainerSecretsPath);
        string memoryPath = isWithSecrets ? path : LinkedSecretsPath + name;
        return new DependencyFile(
            directory is null ? null : Path.Combine(directory, name),
            path,
            data,
            Number(target.Uid, what),
            Number(target.Gid, what),
            GoFileMode.ToUnix(target.Mode)
        )
        {
            MemoryPath = isInMemory ? memoryPath : null,
        };
    }

    // As in Docker, the secret target ../x resolves to /run/x. Avoid System.IO.Path, which follows the host's path rules rather than the
    // container's.
    private static string ResolveContainerPath(string name, string inside, string what)
    {
        if (name.TrimEnd('/').Split('/')[^1] is "" or "." or ".." || name.Contains('\0', StringComparison.Ordinal))
        {
            throw new TaskControllerException($"{what}: its target '{name}' is not a valid file name or absolute path");
        }

        var parts = new Stack<string>();
        foreach (string part in (name.StartsWith('/') ? name : inside + name).Split('/', StringSplitOptions.RemoveEmptyEntries))
        {
            if (part == "..")
            {
                parts.TryPop(out _);
            }
            else if (part != ".")
            {
                parts.Push(part);
            }
        }

        return "/" + string.Join('/', parts.Reverse());
    }

    private static uint Number(string text, string what)
    {
        if (text.Length == 0)
        {
            return 0;
        }

        if (uint.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out uint number))
        {
            return number;
        }

        throw new TaskControllerException($"{what}: '{text}' is not a valid user or group ID");
    }

    private static TaskControllerException Missing(string what, string id) =>
        new(TaskControllerErrorKind.Temporary, $"this node has not yet received {what} ({id})");
}

/// <summary>A secret or config file. This is not a record, because the generated <c>ToString</c> would print the data.</summary>
internal sealed class DependencyFile(string? hostPath, string target, ByteString data, uint user, uint group, UnixFileMode mode)
{
    /// <summary>The host file that the container mounts, or null if the data is copied into the container.</summary>
    public string? HostPath => hostPath;

    /// <summary>The path in the container.</summary>
    public string Target => target;

    /// <summary>Where in a tmpfs the guest writes the data, or null if it is mounted or copied. Another target links to it.</summary>
    public string? MemoryPath { get; init; }

    public ByteString Data => data;

    /// <summary>The owner's user ID, both on the host and in the container.</summary>
    public uint User => user;

    /// <summary>The file's group ID.</summary>
    public uint Group => group;

    public UnixFileMode Mode => mode;

    public override string ToString() => target;
}
