// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Runtime.Docker.Containers;
using Swarm.Runtime.Internal;

namespace Swarm.Runtime.Docker.Secrets;

/// <summary>Plans the files for the secrets and configs of a task.</summary>
internal static class DependencyPlanner
{
    private const string SecretsInside = "/run/secrets/";
    private const string ConfigsInside = "/";

    /// <summary>Gets the files in the order of the specification, secrets first.</summary>
    /// <exception cref="TaskControllerException">Fatal: the engine is on another host, or a target is not a valid file name. Temporary: a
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
            files.Add(File(context, task.Id, files.Count, what, target, SecretsInside, secret.Spec.Data));
        }

        // The runtime uses some configs directly, for example as a credential spec. They need no file.
        foreach (ConfigReference reference in spec.Configs.Where(static r => r.TargetCase != ConfigReference.TargetOneofCase.Runtime))
        {
            string what = $"config {reference.ConfigName}";
            FileTarget target = reference.File ?? throw new TaskControllerException($"{what} has no target file");
            Config config = dependencies.GetConfig(reference.ConfigId) ?? throw Missing(what, reference.ConfigId);
            files.Add(File(context, task.Id, files.Count, what, target, ConfigsInside, config.Spec.Data));
        }

        return files;
    }

    private static DependencyFile File(
        ContainerPlanContext context,
        string taskId,
        int index,
        string what,
        FileTarget target,
        string inside,
        ByteString data
    )
    {
        string directory = context.SecretsDirectory
            ?? throw new TaskControllerException(
                $"{what}: secrets and configs are files in the memory of this host, but the engine is on another host. "
                    + "Run a node on the engine's host, or remove them from the service."
            );
        return new DependencyFile(
            Path.Combine(SecretsFiles.DirectoryOf(directory, taskId), index.ToString(CultureInfo.InvariantCulture)),
            Inside(target.Name, inside, what),
            data,
            Number(target.Uid, what),
            Number(target.Gid, what),
            GoFileMode.ToUnix(target.Mode)
        );
    }

    // As in Docker, the target ../x is the file /run/x.
    private static string Inside(string name, string inside, string what)
    {
        bool isFile = Path.GetFileName(name.TrimEnd('/')) is not ("" or "." or "..") && !name.Contains('\0', StringComparison.Ordinal);
        return isFile
            ? Path.GetFullPath(name, inside).TrimEnd('/')
            : throw new TaskControllerException($"{what}: its target '{name}' is not a valid file name or absolute path");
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

        throw new TaskControllerException($"{what}: '{text}' is not a valid user or group id");
    }

    private static TaskControllerException Missing(string what, string id) =>
        new(TaskControllerErrorKind.Temporary, $"this node has not yet received {what} ({id})");
}

/// <summary>
/// A secret or config as a file on the host. The container mounts it at its target. This type is a class and not a record, because ToString
/// of a record would print the data.
/// </summary>
internal sealed class DependencyFile(string hostPath, string target, ByteString data, uint user, uint group, UnixFileMode mode)
{
    public string HostPath => hostPath;

    /// <summary>The path in the container.</summary>
    public string Target => target;

    public ByteString Data => data;

    /// <summary>The id of the file's owner, on the host and in the container.</summary>
    public uint User => user;

    /// <summary>The id of the file's group.</summary>
    public uint Group => group;

    public UnixFileMode Mode => mode;

    public override string ToString() => target;
}
