var builder = DistributedApplication.CreateBuilder(args);

// Starts app-1, app-2 and app-3 as one cluster. Stop one in the dashboard to watch its work move to the others.
builder.AddSwarmPeers("app", "../SwarmApp.1", configure: host => host.WithHttpHealthCheck("/health/ready"));
builder.Build().Run();
