// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Compose;

/// <summary>Converts secrets and configs, and their file targets in containers.</summary>
internal static class SecretAndConfigConverter
{
    private static readonly string[] _sources = ["file", "environment", "content"];

    /// <summary>Converts a secret, and reads its data.</summary>
    /// <param name="key">The secret's key in the file.</param>
    /// <param name="secret">Its definition.</param>
    /// <param name="names">Resolves object names within the stack.</param>
    /// <param name="scope">Reads files and variables.</param>
    /// <exception cref="SwarmException">The data is missing, or a value is invalid.</exception>
    public static SecretSpec ToSecret(string key, ComposeMap secret, StackNames names, ComposeScope scope)
    {
        var spec = new SecretSpec
        {
            Annotations = names.Annotate(names.GetName(key, secret), secret.Map("labels")),
            Templating = GetTemplating(secret),
        };
        if (secret.Text("driver") is { Length: > 0 } driver)
        {
            spec.Driver = StackNames.ToDriver(driver, secret.Map("driver_opts"));
        }
        else
        {
            spec.Data = ReadData(secret, scope);
        }

        StackConverter.Check(secret.At, () => SpecValidator.Validate(spec));
        return spec;
    }

    /// <summary>Converts a config, and reads its data.</summary>
    /// <param name="key">The config's key in the file.</param>
    /// <param name="config">Its definition.</param>
    /// <param name="names">Resolves object names within the stack.</param>
    /// <param name="scope">Reads files and variables.</param>
    /// <exception cref="SwarmException">The data is missing, or a value is invalid.</exception>
    public static ConfigSpec ToConfig(string key, ComposeMap config, StackNames names, ComposeScope scope)
    {
        var spec = new ConfigSpec
        {
            Annotations = names.Annotate(names.GetName(key, config), config.Map("labels")),
            Data = ReadData(config, scope),
            Templating = GetTemplating(config),
        };
        StackConverter.Check(config.At, () => SpecValidator.Validate(spec));
        return spec;
    }

    /// <summary>Gets the secrets or configs of a service, ordered by name.</summary>
    /// <param name="service">The normalized service definition.</param>
    /// <param name="kind">"secret" or "config".</param>
    /// <param name="names">Resolves object names within the stack.</param>
    /// <returns>Each object's name in the cluster and its file target in the container.</returns>
    /// <exception cref="SwarmException">The object is undefined, or a value is invalid.</exception>
    public static IEnumerable<(string Name, FileTarget File)> GetReferences(ComposeMap service, string kind, StackNames names) =>
        service
            .List(kind + "s")
            .Cast<ComposeMap>()
            .Select(r => (Name: names.GetName(r.At, kind, r.Text("source")), File: ConvertTarget(r)))
            .OrderBy(static r => r.Name, StringComparer.Ordinal);

    private static FileTarget ConvertTarget(ComposeMap reference)
    {
        FileTarget file = SwarmDefaults.CreateFileTarget(reference.Text("target", reference.Text("source")));
        file.Uid = reference.Text("uid", file.Uid);
        file.Gid = reference.Text("gid", file.Gid);
        file.Mode = reference.Parse("mode", static text => ComposeText.ParseMode(text, ComposeText.MaxPermissions), file.Mode);
        return file;
    }

    private static Driver? GetTemplating(ComposeMap data) =>
        data.Text("template_driver") is { Length: > 0 } driver ? new Driver { Name = driver } : null;

    private static ByteString ReadData(ComposeMap data, ComposeScope scope)
    {
        string[] given = [.. _sources.Where(s => data.Find(s) is not null)];
        if (given is not [string source])
        {
            throw data.Reject(
                given.Length == 0
                    ? "the data is missing: add a file or environment key, or external: true if the object already exists"
                    : $"use only one of the keys {string.Join(" and ", given)}"
            );
        }

        var value = (ComposeScalar)data.Find(source)!;
        switch (source)
        {
            case "file":
                byte[] bytes = [];
                StackConverter.Check(value.At, () => bytes = scope.ReadData(value.Text));
                return ByteString.CopyFrom(bytes);
            case "environment":
                return ByteString.CopyFromUtf8(
                    scope.FindVariable(value.Text) ?? throw ComposeRules.Variable.Rejection(value.At, value.Text, "")
                );
            default:
                return ByteString.CopyFromUtf8(value.Text);
        }
    }
}
