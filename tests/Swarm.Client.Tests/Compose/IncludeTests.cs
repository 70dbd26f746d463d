// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Compose.Tests;

public sealed class IncludeTests
{
    [Fact]
    public void Include_AnotherFile_AddsItsObjects()
    {
        const string Main = """
            include: [db/compose.yml]
            services:
              web: { image: nginx, networks: [data], depends_on: [db] }
            """;
        const string Database = """
            services:
              db: { image: "postgres:${TAG}", networks: [data], secrets: [pw] }
            networks: { data: }
            secrets: { pw: { file: pw.txt } }
            """;

        Stack stack = Composed.Read(Main, ("db/compose.yml", Database), ("db/pw.txt", "secret"));

        Assert.Equal(["st_web", "st_db"], stack.Services.Select(static s => s.Annotations.Name));
        Assert.Equal("postgres:1.27", stack.Services[1].Task.Container.Image);
        Assert.Equal(ByteString.CopyFromUtf8("secret"), Assert.Single(stack.Secrets).Data);
        Assert.Equal("st_db", stack.Services[0].Annotations.Labels[TaskSettings.StartAfterLabel]);
    }

    [Fact]
    public void Include_WithDirectoryAndVariables_UsesThem()
    {
        const string Main = """
            include:
              - path: [db/compose.yml, db/production.yml]
                project_directory: shared
                env_file: [db/a.env, db/b.env]
            """;

        Stack stack = Composed.Read(
            Main,
            ("db/compose.yml", "services: { db: { image: 'postgres:${TAG}', user: '${WHO}', volumes: ['./data:/data'] } }"),
            ("db/production.yml", "services: { db: { hostname: '${HOST}' } }"),
            ("db/a.env", "TAG=1\nWHO=ann\nHOST=a\n"),
            ("db/b.env", "HOST=b\n")
        );

        // The user's variables take precedence, followed by the last file.
        ContainerSpec db = Assert.Single(stack.Services).Task.Container;
        Assert.Equal(("postgres:1.27", "ann", "b"), (db.Image, db.User, db.Hostname));
        Assert.Equal(Composed.PathOf("shared/data"), db.Mounts[0].Source);
    }

    [Fact]
    public void Include_SameFileInTwoFiles_IsAddedOnce()
    {
        Stack stack = Composed.Read(
            "include: [a.yml, b.yml]",
            ("a.yml", "include: [common.yml]\nservices: { a: { image: a, networks: [shared] } }"),
            ("b.yml", "include: [common.yml]\nservices: { b: { image: b, networks: [shared] } }"),
            ("common.yml", "services: { log: { image: log } }\nnetworks: { shared: }")
        );

        Assert.Equal(["st_a", "st_log", "st_b"], stack.Services.Select(static s => s.Annotations.Name));
    }

    [Fact]
    public void Extends_SameFileWithOtherVariablesOrDirectories_IsReadAgain()
    {
        Stack stack = Composed.Read(
            "include: [{ path: a.yml, env_file: a.env }, { path: b.yml, env_file: b.env }, { path: c.yml, project_directory: c }]",
            ("a.yml", "services: { a: { extends: { file: common.yml, service: base } } }"),
            ("b.yml", "services: { b: { extends: { file: common.yml, service: base } } }"),
            ("c.yml", "include: [{ path: ../shared.yml, project_directory: one }]"),
            ("a.env", "DATABASE=first\nUNUSED=1"),
            ("b.env", "DATABASE=second"),
            ("shared.yml", "services: { c: { image: c, volumes: ['./data:/data'] } }"),
            ("common.yml", "services: { base: { image: app, command: 'serve ${DATABASE}' } }")
        );

        Assert.Equal(["serve first", "serve second", ""], stack.Services.Select(static s => string.Join(' ', s.Task.Container.Args)));
        Assert.Equal(Composed.PathOf("c/one/data"), stack.Services[2].Task.Container.Mounts[0].Source);
    }

    [Theory]
    [InlineData("app", "st_a st_log st_b")]
    [InlineData("${TEXT}", null)]
    public void Include_SameFileWithOtherVariables_IsAddedOnceIfTheyHaveNoEffect(string image, string? services)
    {
        (string, string)[] files =
        [
            ("a.yml", "include: [{ path: common.yml, env_file: a.env }]\nservices: { a: { image: a } }"),
            ("b.yml", "include: [{ path: common.yml, env_file: b.env }]\nservices: { b: { image: b } }"),
            ("a.env", "TEXT=first"),
            ("b.env", "TEXT=second"),
            ("common.yml", $"services: {{ log: {{ image: '{image}' }} }}"),
        ];
        const string Main = "include: [a.yml, b.yml]";
        if (services is null)
        {
            MessageAssert.Mentions(Composed.Reject(Main, files).Message, "included", "same key");
            return;
        }

        Assert.Equal(services, string.Join(' ', Composed.Read(Main, files).Services.Select(static s => s.Annotations.Name)));
    }
}
