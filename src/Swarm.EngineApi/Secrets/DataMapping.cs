// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Objects;

namespace Swarm.EngineApi.Secrets;

/// <summary>Converts secrets and configs.</summary>
internal static class DataMapping
{
    /// <summary>Converts a secret, without its data.</summary>
    public static DockerSecret ToDocker(Secret secret) => new DockerSecret
    {
        Spec = new DockerSecretSpec
        {
            Name = secret.Spec?.Annotations?.Name ?? "",
            Labels = ObjectMapping.CopyMap(secret.Spec?.Annotations?.Labels),
            Driver = ObjectMapping.ToDriver(secret.Spec?.Driver),
            Templating = ObjectMapping.ToDriver(secret.Spec?.Templating),
        },
    }.WithIdAndTimes(secret);

    /// <summary>Converts a config with its data.</summary>
    public static DockerConfig ToDocker(Config config) => new DockerConfig
    {
        Spec = new DockerConfigSpec
        {
            Name = config.Spec?.Annotations?.Name ?? "",
            Labels = ObjectMapping.CopyMap(config.Spec?.Annotations?.Labels),
            Data = config.Spec?.Data.ToByteArray(),
            Templating = ObjectMapping.ToDriver(config.Spec?.Templating),
        },
    }.WithIdAndTimes(config);

    /// <summary>Rejects a template from a client whose version has no templates. The client could not show the setting again.</summary>
    /// <param name="kind">The kind of the object: <c>secret</c> or <c>config</c>.</param>
    /// <param name="templating">The template language in the request.</param>
    /// <param name="version">The version of the API that the client uses.</param>
    /// <exception cref="EngineApiException">The version is too old.</exception>
    public static void CheckTemplate(string kind, DockerDriver? templating, ApiVersion version)
    {
        if (templating is not null && version < new ApiVersion(1, 37))
        {
            throw EngineApiException.BadRequest($"{kind} templating is not supported on the specified API version: {version}");
        }
    }

    /// <summary>Converts the spec of a secret.</summary>
    public static SecretSpec ToSpec(DockerSecretSpec spec) => new()
    {
        Annotations = ObjectMapping.ToAnnotations(spec.Name, spec.Labels),
        Data = ByteString.CopyFrom(spec.Data ?? []),
        Driver = ObjectMapping.ToDriver(spec.Driver),
        Templating = ObjectMapping.ToDriver(spec.Templating),
    };

    /// <summary>Converts the spec of a config.</summary>
    public static ConfigSpec ToSpec(DockerConfigSpec spec) => new()
    {
        Annotations = ObjectMapping.ToAnnotations(spec.Name, spec.Labels),
        Data = ByteString.CopyFrom(spec.Data ?? []),
        Templating = ObjectMapping.ToDriver(spec.Templating),
    };
}
